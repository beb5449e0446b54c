use std::os::unix::fs::PermissionsExt;

use super::super::fixture;
use super::*;

fn record(events: Vec<Event>) -> RunRecord {
    let record = RunRecord::new();
    events.into_iter().for_each(|e| record.emit(e));
    record
}

fn parsed(record: &RunRecord) -> serde_json::Value {
    serde_json::from_str(&record.to_json()).unwrap()
}

#[test]
fn a_stuck_run() {
    insta::assert_snapshot!(record(fixture::stuck()).to_json(), @r#"
    {
      "recordVersion": 1,
      "run": "0195936e-7c1c-7000-8000-0a1b2c3d4e5f",
      "operation": "join",
      "member": "cp-3",
      "memberId": "8e9e05c52164694d",
      "started": "2026-03-14T09:26:53.5Z",
      "finished": "2026-03-14T09:28:04.336Z",
      "durationMs": 70836,
      "outcome": "stuck",
      "exitStatus": 16,
      "changed": false,
      "message": "the learner 8e9e05c52164694d is still in the member list",
      "hints": [
        "when the cluster has a leader again: `runner rollback`"
      ],
      "steps": [
        {
          "name": "discover",
          "started": "2026-03-14T09:26:53.5Z",
          "state": "done",
          "durationMs": 12,
          "summary": "2 members, leader cp-1, etcd 3.6.4",
          "error": null
        },
        {
          "name": "check",
          "started": "2026-03-14T09:26:53.512Z",
          "state": "done",
          "durationMs": 40,
          "summary": "16 checks, 1 warning",
          "error": null
        },
        {
          "name": "lock",
          "started": "2026-03-14T09:26:53.552Z",
          "state": "done",
          "durationMs": 4020,
          "summary": "ours after 4.0 s",
          "error": null
        },
        {
          "name": "add-learner",
          "started": "2026-03-14T09:26:57.572Z",
          "state": "done",
          "durationMs": 14,
          "summary": "8e9e05c52164694d",
          "error": null
        },
        {
          "name": "start-member",
          "started": "2026-03-14T09:26:57.586Z",
          "state": "done",
          "durationMs": 640,
          "summary": "etcd 3.6.4, process 4711",
          "error": null
        },
        {
          "name": "sync",
          "started": "2026-03-14T09:26:58.226Z",
          "state": "failed",
          "durationMs": 60800,
          "summary": null,
          "error": "no progress for 60 s"
        }
      ],
      "findings": [
        {
          "source": "runner",
          "severity": "info",
          "code": "fault-tolerance",
          "message": "while cp-3 is a learner the cluster can lose no voter",
          "remedy": null,
          "member": "cp-2"
        },
        {
          "source": "version-window",
          "severity": "warning",
          "code": "patch-skew",
          "message": "cp-2 runs etcd 3.6.1, three patches behind the others",
          "remedy": "upgrade cp-2 to 3.6.4 when the join is done",
          "member": "cp-2"
        }
      ],
      "forecasts": [],
      "waits": [
        {
          "step": "lock",
          "reason": "behind the run of cp-4, which has held the lock for 74 s; 1 before us",
          "times": 4,
          "first": "2026-03-14T09:26:53.552Z",
          "last": "2026-03-14T09:26:56.552Z"
        }
      ],
      "sync": {
        "leaderIndex": 161803,
        "appliedIndex": 0,
        "lag": 161803,
        "bytes": 3240099,
        "bytesTotal": 108003328,
        "rate": 12897485.0,
        "snapshot": true,
        "etaMs": 8122
      },
      "lagSamples": [
        {
          "at": "2026-03-14T09:26:59.026Z",
          "lag": 161803
        }
      ],
      "plugins": {
        "run-summary": {
          "roles": [
            "notifier"
          ],
          "digest": "sha256:9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08",
          "notes": [],
          "verdicts": [],
          "usage": {
            "calls": 0,
            "cpuUs": 0,
            "wallUs": 0,
            "longestWallUs": 0,
            "mostMemory": 0,
            "hostCalls": 0,
            "bytesIn": 0,
            "bytesOut": 0
          }
        },
        "steady-sync": {
          "roles": [
            "promotion"
          ],
          "digest": "sha256:9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08",
          "notes": [
            "built for 0.1.3: `candidate.zone` is not in this runner and fails when called"
          ],
          "verdicts": [],
          "usage": {
            "calls": 0,
            "cpuUs": 0,
            "wallUs": 0,
            "longestWallUs": 0,
            "mostMemory": 0,
            "hostCalls": 0,
            "bytesIn": 0,
            "bytesOut": 0
          }
        },
        "version-window": {
          "roles": [
            "health-check"
          ],
          "digest": "sha256:9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08",
          "notes": [],
          "verdicts": [
            {
              "verdict": "pass",
              "reason": "",
              "times": 1,
              "first": "2026-03-14T09:26:53.543Z",
              "last": "2026-03-14T09:26:53.543Z"
            }
          ],
          "usage": {
            "calls": 1,
            "cpuUs": 210,
            "wallUs": 380,
            "longestWallUs": 380,
            "mostMemory": 1179648,
            "hostCalls": 9,
            "bytesIn": 640,
            "bytesOut": 96
          }
        }
      },
      "undo": [
        {
          "step": "start-member",
          "started": "2026-03-14T09:27:59.026Z",
          "state": "done",
          "durationMs": 310,
          "summary": "stopped etcd, removed /var/lib/etcd",
          "error": null,
          "remedy": null
        },
        {
          "step": "add-learner",
          "started": "2026-03-14T09:27:59.336Z",
          "state": "failed",
          "durationMs": 5000,
          "summary": null,
          "error": "etcdserver: no leader (at https://10.0.0.1:2379)",
          "remedy": "bring back a quorum, then `etcdctl member remove 8e9e05c52164694d`"
        }
      ]
    }
    "#);
}

#[test]
fn an_undo_without_a_word_had_nothing_to_do() {
    let mut events = fixture::rolled_back();
    events.retain(|e| !matches!(e.kind, EventKind::Undone { step: terms::Step::AddLearner, .. }));
    let undo = parsed(&record(events))["undo"].clone();
    assert_eq!(
        (&undo[0]["state"], &undo[1]["state"], &undo[2]["state"]),
        (&"done".into(), &"nothing".into(), &"done".into())
    );
}

#[test]
fn repeated_verdicts_are_counted_and_usage_is_summed() {
    let json = parsed(&record(fixture::joined()));
    let plugin = &json["plugins"]["steady-sync"];
    let times: u64 = plugin["verdicts"].as_array().unwrap().iter().map(|v| v["times"].as_u64().unwrap()).sum();
    assert_eq!((times, &plugin["usage"]["calls"]), (19, &19.into()));
    assert_eq!(plugin["usage"]["cpuUs"], 19 * 210);
    assert_eq!(plugin["verdicts"].as_array().unwrap().len(), 3, "two wordings of wait, and approve");
    assert_eq!((&json["outcome"], &json["exitStatus"]), (&"joined".into(), &0.into()));
    assert_eq!(json["waits"][0]["times"], 4);
}

#[test]
fn a_chatty_plugin_does_not_make_it_grow() {
    let record = RunRecord::new();
    let at = fixture::joined()[0].at;
    for n in 0..50_000 {
        let reason: String = format!("{n}").chars().map(|c| char::from(c as u8 - b'0' + b'a')).collect();
        let wait = EventKind::Waiting { step: terms::Step::Sync, reason: reason.clone(), left: None };
        record.emit(Event { at, kind: wait });
        let usage = Usage::default();
        record.emit(Event {
            at,
            kind: EventKind::PluginVerdict { plugin: "p".into(), verdict: VerdictKind::Wait, would: None, reason, usage },
        });
    }
    let json = parsed(&record);
    assert_eq!(json["waits"].as_array().unwrap().len(), SHAPES);
    assert_eq!(json["plugins"]["p"]["verdicts"].as_array().unwrap().len(), SHAPES);
}

#[test]
fn the_file_is_whole_and_private() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("record.json");
    let record = record(fixture::refused());
    record.write(&path).unwrap();
    record.write(&path).unwrap();
    let text = std::fs::read_to_string(&path).unwrap();
    assert_eq!(text, record.to_json() + "\n");
    assert_eq!(std::fs::metadata(&path).unwrap().permissions().mode() & 0o777, 0o600);
    assert_eq!(std::fs::read_dir(folder.path()).unwrap().count(), 1, "nothing else is left");
    assert!(record.write(&folder.path().join("absent/record.json")).is_err());
}
