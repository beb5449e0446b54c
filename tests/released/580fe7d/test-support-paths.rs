// The public paths of this release that need the feature `test-support`.

const _: () = { use runner::cluster::simulated; };
const _: () = { use runner::cluster::simulated::{
    Builder, By, Call, CatchUp, CrashPoint, Fault, Faults, Incident, Moment, Mutation, MutationKind,
    Op, SimulatedCluster, SimulatedLauncher, SimulatedLock, Simulation, When,
}; };
const _: () = { use runner::cluster::simulated::By::Runner; };
const _: () = { use runner::cluster::simulated::CatchUp::{Auto, Log, Snapshot}; };
const _: () = { use runner::cluster::simulated::Fault::{
    Fail, AnswerLost, ConnectionLost, AppliedLate, Delay, DelayAnswer,
}; };
const _: () = { use runner::cluster::simulated::Incident::{
    Crash, Restart, CrashLeader, MoveLeader, Hide, Show, Split, Heal, Alarm, Disarm, CatchUpRate,
    CrashNewcomer, RestartNewcomer, RivalAdds, RivalRemoves, RivalPromotes, LockLost,
    MistakesItself, Unname, WriteRate, Refuse, Accept,
}; };
const _: () = { use runner::cluster::simulated::Moment::{Before, After}; };
const _: () = { use runner::cluster::simulated::MutationKind::{Added, Promoted, Removed}; };
const _: () = { use runner::cluster::simulated::Op::{
    MemberList, Status, AddLearner, Promote, Remove, Read, Metrics, Preflight, DataDir, Start,
    Running, Stop, DiscardData, DataSize, Acquire, Held, Release,
}; };
const _: () = { use runner::cluster::simulated::When::{After, Call, AnyCall}; };
// Another crate has this one, so only the feature brings it: `cargo xtask lint` compiles it.
#[cfg(feature = "test-support")]
const _: () = { use runner::kubernetes::lease::memory::MemoryLease; };
