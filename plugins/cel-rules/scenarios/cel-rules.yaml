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
---
name: a successor may take the zone of the member that it replaces
settings:
  variables:
  - { name: zones, expression: "change.votersAfter.map(v, v.labels.zone)" }
  checks:
  - expression: variables.zones.distinct().size() == variables.zones.size()
  - expression: newcomer.labels.zone == change.leaving.labels.zone && cluster.members[0].labels.zone == "a"
change: { operation: replace, leaving: cp-2 }
cluster: { members: [{ name: cp-1, labels: { zone: a } }, { name: cp-2, labels: { zone: b } }] }
newcomer: { name: cp-3, labels: { zone: b } }
expect: { findings: [] }
---
name: a removal is refused at night, by the clock in Berlin
now: 2027-07-01T21:30:00Z
settings:
  checks:
  - expression: has(change.joining) || time.getHours("Europe/Berlin") < 22
    messageExpression: change.leaving.name + " stays until the morning"
change: { operation: remove, leaving: cp-3 }
expect: { findings: [{ severity: error, message: cp-3 stays until the morning }] }
---
name: an approved ticket lets the learner vote
grants:
  http: [{ hosts: [tickets.example.com] }]
settings:
  requests:
  - { name: ticket, url: "https://tickets.example.com/api/changes", path: [change.labels.ticket] }
  promotion:
  - expression: responses.ticket.json.state == "approved"
change: { labels: { ticket: CHG1 } }
samples: { lag: [0] }
hostCalls:
- ask: { http: { method: GET, url: "https://tickets.example.com/api/changes/CHG1" } }
  reply: { http: { status: 200, body: '{"state": "approved"}' } }
expect: { verdict: approve }
---
name: a secret needs its grant when the plugin is loaded
role: health-check
grants:
  http: [{ hosts: [tickets.example.com] }]
settings:
  requests:
  - { name: ticket, url: "https://tickets.example.com/", bearerSecret: token }
expect: { refused: "*imports what it was not granted: runner:plugin/secrets@0.1.5" }
---
name: so do requests and objects
role: health-check
grants: {}
settings:
  requests: [{ name: ticket, url: "https://tickets.example.com/" }]
  objects: [{ name: nodes, apiVersion: v1, kind: Node }]
expect: { refused: "*imports what it was not granted: *http@0.1.5*kubernetes@0.1.5" }
---
name: a rule reads a member's metrics
settings:
  checks:
  - expression: cluster.members[0].metric("m").value == 3.0 && cluster.members[0].metric("m").rate < 1
  - expression: '!has(cluster.members[0].metric("m").quantile)'
change: { metrics: { m: { cp-1: { value: 3, rate: 0.5 } } } }
expect: { findings: [] }
---
name: a metric that cannot be read is not absent
role: health-check
settings:
  checks:
  - expression: cluster.members[0].metric("m").?rate.orValue(0.0) < 1.0
change: { metrics: { m: { cp-1: { error: no answer } } } }
expect: { error: "*no answer*" }
---
name: a misspelt field of a metric is found
settings:
  promotion:
  - expression: candidate.metric("m").p99 < 0.016
expect: { problems: [{ message: "*p99*" }] }
