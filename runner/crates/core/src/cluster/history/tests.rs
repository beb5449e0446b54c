use super::*;
use crate::cluster::{Member, MemberId, MemberList};
use crate::policy::summary::Author;

/// The keys of a cluster.
#[derive(Default)]
struct Store(BTreeMap<String, String>);

impl Store {
    fn read(&self, limit: usize) -> ClusterHistory {
        ClusterHistory::decode(self.0.iter().take(limit).map(|(key, value)| (key.as_bytes(), value.as_bytes())), 0)
    }

    fn edit(&mut self, edit: impl Fn(&mut ClusterHistory)) {
        let (before, mut after) = (self.read(4), self.read(4));
        edit(&mut after);
        let Some(write) = before.plan_write(&after) else { return };
        for (key, value) in write.changes {
            self.0.remove(&key);
            self.0.extend(value.map(|value| (key, value)));
        }
        write.first_expired.inspect(|key| drop(self.0.split_off(key)));
    }

    fn notice(&mut self, members: &str, scope: Scope) {
        self.edit(|history| history.notice(&list(members), scope, None));
    }

    /// Records a run that removes `c`. Does it twice, as after a lost answer.
    fn remove(&mut self, run: &str, members: &str, outcome: Option<&str>) {
        let mut draft = HistoryEntry::new(EntryKind::Remove, &list("abc"));
        (draft.run, draft.author, draft.members_after) = (Some(run.to_owned()), Some(Author::default()), None);
        draft.requests = vec![MemberRequest { id: MemberId(b'c'.into()), role: MemberRole::Absent }];
        (draft.outcome, draft.finished) = (outcome.map(str::to_owned), outcome.map(|_| draft.time));
        for _ in 0..2 {
            self.edit(|history| history.record(&draft, &list(members), Scope::Members));
        }
    }

    fn show(&self) -> String {
        let describe = |it: &HistoryEntry| format!("{} {:?}: {}\n", it.operation, it.outcome, it.describe_change());
        self.read(usize::MAX).entries.values().map(describe).collect()
    }
}

/// Each letter is a member, and a capital one is a learner.
fn list(letters: &str) -> MemberList {
    let make_member = |letter: char| Member {
        id: MemberId(letter.to_ascii_lowercase().into()),
        name: letter.to_ascii_lowercase().into(),
        peer_urls: Vec::new(),
        client_urls: Vec::new(),
        learner: letter.is_uppercase(),
    };
    MemberList { cluster_id: 7, members: letters.chars().map(make_member).collect() }
}

fn begin(members: &str) -> Store {
    let mut store = Store::default();
    store.edit(|history| history.append(HistoryEntry::of_command(EntryKind::Policy, "stored", &list(members))));
    store
}

#[test]
fn a_run_gets_only_the_changes_that_it_has_asked_for() {
    let mut store = begin("abcd");
    store.remove("refused", "abc", None);
    store.remove("refused", "abc", Some("check-refused"));
    store.remove("second", "abc", None);
    store.remove("second", "a", Some("removed"));
    insta::assert_snapshot!(store.show(), @r#"
    policy Some("stored"): no change of the members
    unrecorded None: removed d
    remove Some("removed"): removed c
    unrecorded None: removed b
    "#);
}

#[test]
fn a_killed_run_keeps_its_change_but_gets_no_later_one() {
    let [mut done, mut idle] = [Store::default(), Store::default()];
    done.remove("killed", "abc", None);
    done.notice("ab", Scope::Members);
    insta::assert_snapshot!(done.show(), @"remove None: began to change the members; this run or another tool has removed c");

    idle.remove("killed", "abc", None);
    idle.notice("abc", Scope::Members);
    idle.notice("ab", Scope::Members);
    insta::assert_snapshot!(idle.show(), @r"
    remove None: no change of the members
    unrecorded None: removed c
    ");
}

#[test]
fn a_learner_is_not_noticed_while_a_join_may_be_under_way() {
    let mut store = begin("abc");
    store.notice("abD", Scope::Voters);
    store.notice("abD", Scope::Members);
    store.notice("abd", Scope::Voters);
    insta::assert_snapshot!(store.show(), @r#"
    policy Some("stored"): no change of the members
    unrecorded None: removed c
    unrecorded None: added the learner d
    unrecorded None: promoted d
    "#);
}

#[test]
fn a_key_that_cannot_be_read_hides_no_other_and_stays() {
    for (key, value, noticed) in [
        (name_key(1), "{", 1),
        (name_key(100_000), "{}", 1),
        (format!("{}+1", ClusterHistory::PREFIX), "", 1),
        (name_key(1), r#"{"version":2}"#, 0),
        (name_key(100_000), r#"{"version":2}"#, 1),
    ] {
        let mut store = begin("abcd");
        store.0.insert(key.clone(), value.to_owned());
        store.remove("run", "ab", Some("removed"));

        let report = HistoryReport::new(store.read(usize::MAX), Some(&list("ab")));
        assert_eq!((report.entries.len(), report.warnings.len(), report.difference), (2 + noticed, 1, None), "{key}");
        assert_eq!(store.0[&key], value);
    }
}

#[test]
fn a_field_of_a_later_release_outlives_the_completion() {
    let mut store = Store::default();
    store.remove("killed", "abc", None);
    store.0.values_mut().for_each(|value| value.insert_str(1, r#""later":7,"#));
    store.notice("ab", Scope::Members);
    assert!(store.0[&name_key(0)].contains(r#""later":7"#) && store.read(1).entries[&0].list_changes().len() == 1);
}

#[test]
fn the_oldest_of_ten_thousand_entries_are_gone() {
    let mut store = begin("a");
    for members in ["ab", "a"].iter().cycle().take(10_000) {
        store.notice(members, Scope::Members);
    }
    assert!(store.read(usize::MAX).entries.into_keys().eq(10_001 - MAX_ENTRIES..=10_000));
}

#[test]
fn a_large_entry_is_cut_and_keeps_its_members_and_its_short_texts() {
    let mut entry = HistoryEntry::of_command(EntryKind::Join, "joined", &list("abcdefg"));
    entry.override_reason = Some("\u{1}ü".repeat(100_000));
    entry.labels = (0..20).map(|n| (format!("note-{n}"), "x".repeat(5000))).collect();
    entry.labels.insert("ticket".to_owned(), "CHG0012345".to_owned());

    let (_, read) = decode_entry(name_key(0).as_bytes(), entry.encode().as_bytes()).unwrap();
    assert!(read.is_cut && read.labels["ticket"] == "CHG0012345");
    assert_eq!((read.members_after, read.author), (entry.members_after, entry.author));
}

#[test]
fn other_entries_do_not_hide_the_last_change_from_plugins() {
    let mut store = Store::default();
    store.remove("killed", "abc", None);
    (0..100).for_each(|_| store.edit(|history| history.append(HistoryEntry::new(EntryKind::Policy, &list("ab")))));
    let select = |members, run| store.read(usize::MAX).select_recent(&list(members), run).unwrap();
    assert!(select("ab", "next").len() == 21 && select("ab", "next")[0].has_changed_voters);
    assert_eq!([select("abc", "next").len(), select("ab", "killed").len()], [20, 20]);
}

#[test]
fn a_killed_runs_change_counts_from_when_it_is_seen() {
    let mut store = Store::default();
    store.remove("killed", "abc", None);
    store.edit(|history| history.entries.values_mut().for_each(|entry| entry.time = jiff::Timestamp::UNIX_EPOCH));
    let [before, first, second] = ["abc", "ab", "ab"].map(|members| {
        store.edit(|history| history.date_open_entry(&Members::of(&list(members).members)));
        store.read(1).select_recent(&list(members), "next").unwrap()[0].at
    });
    assert!(before == jiff::Timestamp::UNIX_EPOCH && first > before && second == first);

    store.0.values_mut().for_each(String::clear);
    assert!(store.read(1).select_recent(&list("ab"), "next").is_err());
}

#[test]
fn other_members_under_another_cluster_id_are_a_restore() {
    for is_restored in [true, false] {
        let mut history = ClusterHistory::default();
        history.append(HistoryEntry::of_command(EntryKind::Policy, "stored", &list("abc")));
        let mut today = list("xy");
        today.cluster_id += u64::from(is_restored);
        history.notice(&today, Scope::Members, None);
        let (_, entry) = history.find_last_change().unwrap();
        assert_eq!((entry.operation, entry.outcome.is_some()), (EntryKind::Unrecorded, is_restored));
    }
}
