//! Declares the facts. The checks of CEL and Rego read this, and the manual's table is generated from it.

use Presence::{Absent, Always, IfAnswering};

use crate::units::{MICROSECONDS, MILLISECONDS, Unit};

/// An object with these fields and no others.
#[derive(Debug)]
pub struct Record {
    /// What messages call it.
    pub name: &'static str,
    /// Its fields.
    pub fields: &'static [Field],
}

/// One fact.
#[derive(Debug)]
pub struct Field {
    /// Its name in rules.
    pub name: &'static str,
    /// Its type.
    pub kind: Type,
    /// Whether it can be absent.
    pub presence: Presence,
    /// What its name and its type do not say.
    pub meaning: &'static str,
}

/// The type of a fact.
#[derive(Debug)]
pub enum Type {
    /// True or false.
    Bool,
    /// A text.
    Text(Form),
    /// A whole number.
    Number(Unit),
    /// A timestamp in CEL, and a text of [`Form::Time`] in Rego.
    Time,
    /// Texts of [`Form::Label`], under any keys.
    Labels,
    /// A list.
    List(&'static Type),
    /// An object.
    Record(&'static Record),
}

/// What a text stands for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Form {
    /// Anything.
    Plain,
    /// A label's value.
    Label,
    /// A member's name.
    Name,
    /// The id of a member or of a cluster, in hexadecimal digits.
    Id,
    /// A version, such as 3.6.1.
    Version,
    /// One number of a version.
    VersionPart,
    /// A URL.
    Url,
    /// A time in RFC 3339, in UTC.
    Time,
    /// One of a few words. The first text is what messages call the value.
    Choice(&'static str, &'static [&'static str]),
}

/// Whether a fact can be absent, and when.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Presence {
    /// It is never absent.
    Always,
    /// It is absent if its member does not answer.
    IfAnswering,
    /// It is absent in this case.
    Absent(&'static str),
}

/// What a check sees.
pub const CHECK: Record = Record { name: "the facts of a check", fields: &[CLUSTER, CHANGE, HISTORY, NOW, TIME, NEWCOMER] };

/// What a promotion rule sees.
pub const PROMOTION: Record =
    Record { name: "the facts of a promotion", fields: &[CLUSTER, CHANGE, HISTORY, NOW, TIME, CANDIDATE, WINDOW] };

/// What a helper sees for which no role is known.
pub const ALL: Record =
    Record { name: "the facts", fields: &[CLUSTER, CHANGE, HISTORY, NOW, TIME, NEWCOMER, CANDIDATE, WINDOW] };

const COUNT: Type = Type::Number(Unit::COUNT);
const ID: Type = Type::Text(Form::Id);
const INITIATOR: Type = Type::Text(Form::Choice("initiator", &["operator", "watcher"]));
const INSTANT: Type = Type::Number(Unit::Instant(MILLISECONDS));
const NAME: Type = Type::Text(Form::Name);
const TEXT: Type = Type::Text(Form::Plain);
const URLS: Type = Type::List(&Type::Text(Form::Url));
const VERSION: Type = Type::Text(Form::Version);

const IF_UNRECORDED: Presence = Absent("for another tool's change");
const IN_REMOVAL: Presence = Absent("in a removal");

const CLUSTER: Field = declare("cluster", Type::Record(&CLUSTER_RECORD), Always, "");
const CHANGE: Field = declare("change", Type::Record(&CHANGE_RECORD), Always, "");
const HISTORY: Field = declare(
    "history",
    Type::List(&Type::Record(&ENTRY)),
    Always,
    "the last 20 changes of the voters and the last 20 other entries, with the newest last; an error if it cannot be read",
);
const NOW: Field = declare("now", INSTANT, Always, "the time of the call");
const TIME: Field = declare("time", Type::Time, Always, "the same; in Rego, a text in RFC 3339");
const NEWCOMER: Field =
    declare("newcomer", Type::Record(&NEWCOMER_RECORD), IN_REMOVAL, "only for checks: who wants to join");
const CANDIDATE: Field = declare("candidate", Type::Record(&MEMBER), Always, "only for promotion rules: the learner");
const WINDOW: Field = declare(
    "window",
    Type::List(&Type::Record(&SAMPLE)),
    Always,
    "only for promotion rules: at most 200 samples, with the newest last",
);

const CLUSTER_RECORD: Record = Record {
    name: "the cluster",
    fields: &[
        declare("id", ID, Always, ""),
        declare("members", Type::List(&Type::Record(&MEMBER)), Always, ""),
        declare("quorum", COUNT, Always, "how many voters must agree"),
        declare("faultTolerance", COUNT, Always, "how many more voters may be lost"),
    ],
};

const MEMBER: Record = Record {
    name: "a member",
    fields: &[
        declare("id", ID, Always, ""),
        declare("name", NAME, Always, "empty before its first start"),
        declare("role", Type::Text(Form::Choice("role", &["voter", "learner", "other"])), Always, ""),
        declare("started", Type::Bool, Always, ""),
        declare("leader", Type::Bool, Always, ""),
        declare("reachable", Type::Bool, Always, ""),
        declare("peerUrls", URLS, Always, ""),
        declare("clientUrls", URLS, Always, ""),
        declare("labels", Type::Labels, Always, "of its Node"),
        declare("version", VERSION, IfAnswering, ""),
        declare("dbSize", Type::Number(Unit::Bytes), IfAnswering, ""),
        declare("dbSizeInUse", Type::Number(Unit::Bytes), IfAnswering, ""),
        declare("raftIndex", COUNT, IfAnswering, ""),
        declare("raftAppliedIndex", COUNT, IfAnswering, ""),
        declare("raftTerm", COUNT, IfAnswering, ""),
        declare("roundTripUs", Type::Number(Unit::Duration(MICROSECONDS)), IfAnswering, "how long its answer took"),
        declare(
            "problems",
            Type::List(&TEXT),
            Absent("if the member does not answer, and has no alarm"),
            "its errors, and its alarms such as `NOSPACE`",
        ),
    ],
};

const NEWCOMER_RECORD: Record = Record {
    name: "the newcomer",
    fields: &[
        declare("name", NAME, Always, ""),
        declare("peerUrls", URLS, Always, ""),
        declare("clientUrls", URLS, Always, ""),
        declare("labels", Type::Labels, Always, "of its Node and of the run"),
        declare("version", VERSION, Absent("if the launcher cannot tell it"), ""),
    ],
};

/// The change. Its facts are read from runner by these names.
pub const CHANGE_RECORD: Record = Record {
    name: "the change",
    fields: &[
        declare("operation", Type::Text(Form::Choice("operation", &["join", "replace", "promote", "remove"])), Always, ""),
        declare("run", TEXT, Always, "the run's id"),
        declare("initiator", INITIATOR, Always, ""),
        declare("author", Type::Record(&AUTHOR), Always, "who runs the command"),
        declare("labels", Type::Labels, Always, "from `--label`"),
        declare("joining", Type::Record(&PARTICIPANT), IN_REMOVAL, "who joins or is promoted"),
        declare("leaving", Type::Record(&PARTICIPANT), Absent("if nobody leaves"), "who is removed or replaced"),
        declare("leavingIsLost", Type::Bool, Always, "whether that member leaves because it is down"),
        declare("votersAfter", Type::List(&Type::Record(&PARTICIPANT)), Always, "the voters if the run succeeds"),
        declare("overrideReason", TEXT, Absent("without `--override-policy`"), ""),
    ],
};

const PARTICIPANT: Record = Record {
    name: "a participant",
    fields: &[
        declare("id", ID, Absent("before it is added"), ""),
        declare("name", NAME, Always, ""),
        declare("labels", Type::Labels, Always, "of its Node; for the one that joins, also of the run"),
    ],
};

const AUTHOR: Record = Record {
    name: "an author",
    fields: &[
        declare("user", TEXT, Always, "usually `root`"),
        declare("sudoUser", TEXT, Absent("without `sudo`"), "as its variable says, which proves nothing"),
        declare("host", TEXT, Always, ""),
    ],
};

const ENTRY: Record = Record {
    name: "an entry",
    fields: &[
        declare(
            "operation",
            Type::Text(Form::Choice(
                "operation",
                &["join", "replace", "promote", "remove", "recover", "policy", "unrecorded"],
            )),
            Always,
            "",
        ),
        declare("at", INSTANT, Always, "when the change ended, or was noticed"),
        declare("member", NAME, Absent("for another tool's change, and for a change of policies"), ""),
        declare("author", Type::Record(&AUTHOR), IF_UNRECORDED, ""),
        declare("initiator", INITIATOR, IF_UNRECORDED, ""),
        declare("labels", Type::Labels, Always, "of its run"),
        declare("overrideReason", TEXT, Absent("without `--override-policy`"), ""),
        declare("outcome", TEXT, Absent("for another tool's change, and for an unfinished run"), ""),
        declare("hasChangedVoters", Type::Bool, Always, "whether a member has got or lost a vote"),
    ],
};

const SAMPLE: Record = Record {
    name: "a sample",
    fields: &[
        declare("at", INSTANT, Always, ""),
        declare("leaderIndex", COUNT, Always, ""),
        declare("appliedIndex", COUNT, Always, "of the learner"),
        declare("lag", COUNT, Always, "how many entries the learner was behind"),
        declare("leader", ID, Absent("if no leader was known"), ""),
        declare("term", COUNT, Always, ""),
        declare("reachable", Type::Bool, Always, "whether the learner answered"),
    ],
};

const fn declare(name: &'static str, kind: Type, presence: Presence, meaning: &'static str) -> Field {
    Field { name, kind, presence, meaning }
}

impl Record {
    /// Returns the field of this name.
    pub fn find(&self, name: &str) -> Option<&'static Field> {
        self.fields.iter().find(|field| field.name == name)
    }
}

impl PartialEq for Record {
    fn eq(&self, other: &Self) -> bool {
        self.name == other.name
    }
}

impl Form {
    /// Whether a text of this form can be this one.
    pub fn admits(self, text: &str) -> bool {
        let begins_with_digit = text.starts_with(|first: char| first.is_ascii_digit());
        match self {
            Self::Plain | Self::Label | Self::Name | Self::VersionPart => true,
            Self::Id => (1..=16).contains(&text.len()) && text.bytes().all(|it| matches!(it, b'0'..=b'9' | b'a'..=b'f')),
            Self::Version => begins_with_digit && text.matches('.').count() >= 2 && !text.contains(['x', '*']),
            Self::Url => text.contains("://") || text.starts_with("unix"),
            Self::Time => begins_with_digit && text.contains('T') && text.ends_with('Z'),
            Self::Choice(_, words) => words.contains(&text),
        }
    }

    /// Whether a text of this form can begin with this one.
    pub(crate) fn admits_start(self, start: &str) -> bool {
        match self {
            Self::Version | Self::Time => start.chars().next().is_none_or(|first| first.is_ascii_digit()),
            Self::Url => start.chars().next().is_none_or(|first| first.is_ascii_lowercase()),
            Self::Choice(_, words) => words.iter().any(|word| word.starts_with(start)),
            _ => true,
        }
    }

    /// Names it in a message.
    pub fn describe(self) -> &'static str {
        match self {
            Self::Plain | Self::Label | Self::VersionPart | Self::Choice(..) => "a text",
            Self::Name => "a name",
            Self::Id => "a hexadecimal id",
            Self::Version => "a version such as 3.6.1",
            Self::Url => "a URL",
            Self::Time => "a time such as 2027-01-04T00:00:00Z",
        }
    }
}
