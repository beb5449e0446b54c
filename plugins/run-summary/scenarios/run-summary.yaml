# runner plugin test builtin:run-summary plugins/run-summary/scenarios
name: a joined run is told step by step
events:
  - { kind: run-started, run: "0199", operation: join, member: cp-4 }
  - { kind: step-finished, step: check, durationMs: 12, summary: "3 members, leader cp-1" }
  - { kind: plugin-verdict, plugin: steady-sync, verdict: wait, reason: "lag 120 > 100" }
  - { kind: run-finished, outcome: joined, exitStatus: 0, message: cp-4 is a voter, durationMs: 4200 }
expect:
  told: true
  log:
    - "info: join of cp-4: joined in 4.2 s: cp-4 is a voter"
    - "check * 3 members, leader cp-1"
    - "waited: steady-sync, * last: lag 120 > 100"
---
name: in short it is one line
settings: { detail: short }
events:
  - { kind: run-started, run: "0199", operation: join, member: cp-4 }
  - { kind: run-finished, outcome: stuck, exitStatus: 16, message: a person is needed, durationMs: 900 }
expect: { told: true, log: ["error: join of cp-4: stuck in 900 ms: a person is needed"] }
---
name: events of a later release are passed over
events: [{ kind: something-new, of: 2031 }]
expect: { told: true }
---
name: an unknown detail is refused
settings: { detail: everything }
expect: { problems: [detail] }
