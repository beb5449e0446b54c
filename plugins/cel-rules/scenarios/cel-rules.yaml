# runner plugin test builtin:cel-rules plugins/cel-rules/scenarios
name: every member runs the same minor version
settings:
  checks:
  - expression: cluster.members.all(m, m.version.startsWith("3.6"))
    code: one-minor
    message: the members run different minor versions
    remedy: finish the upgrade first
cluster: 3.6.1 x 3
expect: { findings: [] }
---
name: one of them does not
settings:
  checks:
  - expression: cluster.members.all(m, m.version.startsWith("3.6"))
    code: one-minor
    message: the members run different minor versions
    remedy: finish the upgrade first
cluster:
  healthy: 3.6.1 x 2
  members: [{ name: cp-3, version: 3.5.16 }]
expect:
  findings:
  - severity: error
    code: one-minor
    message: the members run different minor versions
    remedy: finish the upgrade first
---
name: five close samples are enough
settings:
  promotion:
  - expression: window.size() >= 5 && window.newest(5).all(s, s.lag <= 10)
samples: { lag: [5000, 10, 7, 0, 3, 10] }
expect: { verdict: approve }
---
name: a learner that is behind waits
settings:
  promotion:
  - expression: window.size() >= 5 && window.newest(5).all(s, s.lag <= 10)
    message: it is not close yet
samples: { lag: [0, 0, 11, 0, 0] }
expect: { verdict: { wait: it is not close yet } }
---
name: a misspelt field is found when the plugin is loaded
settings:
  promotion:
  - expression: window.size() < 5 || window.all(s, s.lagg <= 10)
expect: { problems: [{ path: "promotion[0].expression", message: "*there is no field `lagg`*" }] }
