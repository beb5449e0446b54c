//! The commands that messages can advise.

macro_rules! verbs {
    ($($variant:ident = $words:literal inherits $inherits:ident,)+) => {
        /// A subcommand of runner or of etcdctl.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        pub enum Verb {
            $(#[doc = concat!("`", $words, "`")] $variant,)+
        }

        impl Verb {
            /// Every verb.
            pub const ALL: &[Self] = &[$(Self::$variant),+];

            /// Returns the words that follow the program's name.
            pub fn words(self) -> &'static str {
                match self { $(Self::$variant => $words,)+ }
            }

            /// Returns which flags of this invocation a command for this machine gets.
            pub fn inherits(self) -> Inherits {
                match self { $(Self::$variant => Inherits::$inherits,)+ }
            }
        }
    };
}

verbs! {
    CertsRenew = "certs renew" inherits NodeState,
    Check = "check" inherits Everything,
    Explain = "explain" inherits Nothing,
    Init = "init" inherits NodeState,
    Join = "join" inherits Everything,
    KubeadmJoin = "kubeadm-join" inherits Nothing,
    Leave = "leave" inherits Everything,
    PluginAdd = "plugin add" inherits Nothing,
    PluginBundle = "plugin bundle" inherits Nothing,
    PluginInspect = "plugin inspect" inherits Nothing,
    PluginList = "plugin list" inherits Nothing,
    PluginNew = "plugin new" inherits Nothing,
    PluginPush = "plugin push" inherits Nothing,
    PluginRemove = "plugin remove" inherits Nothing,
    PluginReplay = "plugin replay" inherits Nothing,
    PluginTest = "plugin test" inherits Nothing,
    PluginUnbundle = "plugin unbundle" inherits PluginStore,
    PluginUpdate = "plugin update" inherits Nothing,
    PolicyApply = "policy apply" inherits Everything,
    PolicyCheck = "policy check" inherits Nothing,
    PolicyDelete = "policy delete" inherits Everything,
    PolicyGet = "policy get" inherits Everything,
    PolicyPull = "policy pull" inherits PluginStore,
    PolicyPush = "policy push" inherits Nothing,
    PolicyRequire = "policy require" inherits Everything,
    PolicyTest = "policy test" inherits Nothing,
    ProfileShow = "profile show" inherits Nothing,
    Promote = "promote" inherits Everything,
    Rbac = "rbac" inherits Nothing,
    Recover = "recover" inherits NodeState,
    Remove = "remove" inherits Everything,
    Replace = "replace" inherits Everything,
    Resume = "resume" inherits NodeState,
    Rollback = "rollback" inherits NodeState,
    Runs = "runs" inherits Nothing,
    Snapshot = "snapshot" inherits NodeState,
    Start = "start" inherits NodeState,
    Status = "status" inherits Everything,
    Watch = "watch" inherits Nothing,

    // etcdctl
    AlarmDisarm = "alarm disarm" inherits Connection,
    Compact = "compact" inherits Connection,
    Defrag = "defrag" inherits Connection,
    DowngradeCancel = "downgrade cancel" inherits Connection,
    MemberRemove = "member remove" inherits Connection,
    MemberUpdate = "member update" inherits Connection,
}

/// The flags that a printed command takes over from the invocation that prints it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Inherits {
    /// Every flag that the subcommand accepts, so that it reaches the same cluster under the same policy.
    Everything,
    /// Those that find this node's member.
    NodeState,
    /// Those that find this node's plugin store.
    PluginStore,
    /// The endpoints and the certificates, in etcdctl's spelling.
    Connection,
    /// No flag.
    Nothing,
}

/// The program that a command starts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Program {
    /// runner, or the vendor's program that is built on runner.
    Runner,
    /// etcd's own client.
    Etcdctl,
}

impl Verb {
    /// Returns whose subcommand it is.
    pub fn program(self) -> Program {
        if self.inherits() == Inherits::Connection { Program::Etcdctl } else { Program::Runner }
    }
}
