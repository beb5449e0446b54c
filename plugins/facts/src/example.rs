//! Made-up facts in which every field has a value, to check rules with when they are loaded.

use super::{
    ChangeFacts, ClusterFacts, Facts, Labels, MAX_SAMPLES, MemberFacts, NewcomerFacts, ParticipantFacts, SampleFacts,
};

impl Facts {
    /// Makes up the facts for a check.
    pub fn example_for_check() -> Self {
        Self { candidate: None, window: None, ..Self::example() }
    }

    /// Makes up the facts for a promotion.
    pub fn example_for_promotion() -> Self {
        Self { newcomer: None, ..Self::example() }
    }

    /// Makes up the facts of both roles together.
    pub fn example() -> Self {
        let members = (1..=3).map(|number| make_member(number, "voter")).collect();
        let candidate = make_member(4, "learner");
        let newcomer = NewcomerFacts {
            name: candidate.name.clone(),
            peer_urls: candidate.peer_urls.clone(),
            client_urls: candidate.client_urls.clone(),
            labels: Labels::new(),
            version: candidate.version.clone(),
        };
        let change = ChangeFacts {
            operation: "replace".to_owned(),
            run: "r".to_owned(),
            initiator: "operator".to_owned(),
            labels: Labels::new(),
            joining: Some(make_participant(4)),
            leaving: Some(make_participant(3)),
            leaving_is_lost: false,
            voters_after: [1, 2, 4].map(make_participant).into(),
            override_reason: Some("an emergency".to_owned()),
        };
        Self {
            cluster: ClusterFacts { id: "c".to_owned(), members, quorum: 2, fault_tolerance: 1 },
            now: 1000,
            change: Some(change),
            newcomer: Some(newcomer),
            candidate: Some(candidate),
            window: Some((0..i64::from(MAX_SAMPLES)).map(make_sample).collect()),
        }
    }
}

fn make_participant(number: i64) -> ParticipantFacts {
    ParticipantFacts { id: Some(number.to_string()), name: format!("cp-{number}"), labels: Labels::new() }
}

fn make_sample(number: i64) -> SampleFacts {
    SampleFacts {
        at: number * 50,
        leader_index: 1000 + number,
        applied_index: 1000 + number,
        lag: 0,
        leader: Some("1".to_owned()),
        term: 2,
        reachable: true,
    }
}

fn make_member(number: i64, role: &str) -> MemberFacts {
    let url = |port: u16| vec![format!("https://10.0.0.{number}:{port}")];
    MemberFacts {
        id: number.to_string(),
        name: format!("cp-{number}"),
        role: role.to_owned(),
        started: true,
        leader: number == 1,
        reachable: true,
        peer_urls: url(2380),
        client_urls: url(2379),
        labels: Labels::new(),
        version: Some("3.6.1".to_owned()),
        db_size: Some(1 << 24),
        db_size_in_use: Some(1 << 20),
        raft_index: Some(1000),
        raft_applied_index: Some(1000),
        raft_term: Some(2),
        round_trip_us: Some(500),
        problems: Some(vec!["NOSPACE".to_owned()]),
    }
}
