# runner plugin test builtin:version-window plugins/version-window/scenarios
name: a cluster in the window has no findings
cluster: 3.5.16 x 3
newcomer: { name: cp-4, version: 3.6.1 }
expect: { findings: [] }
---
name: a newcomer below the minimum is refused
settings: { minimum: 3.5.12 }
newcomer: { name: cp-4, version: 3.5.11 }
expect:
  findings:
    - severity: error
      code: version-too-old
      message: cp-4 is to run etcd 3.5.11, below the minimum 3.5.12
      remedy: upgrade cp-4 to 3.5.12 or later first
---
name: a member above the maximum is named
settings: { maximum: "3.5" }
cluster:
  healthy: 3.5.16 x 2
  members: [{ name: cp-3, version: 3.6.0 }]
expect: { findings: [{ code: version-too-new, member: cp-3 }] }
---
name: skew is told once, for the two furthest apart
cluster:
  healthy: 3.4.23 x 1
  members: [{ name: cp-2, version: 3.5.16 }, { name: cp-3, version: 3.4.30 }]
newcomer: { name: cp-4, version: 3.6.1 }
expect:
  findings: [{ code: version-skew, message: "cp-1 (3.4.23) and cp-4 (3.6.1): 2 minor versions apart, allowed 1" }]
---
name: what is unknown is a warning
cluster:
  healthy: 3.5.16 x 2
  members: [{ name: cp-3, reachable: false }]
newcomer: { name: cp-4, version: unknown }
expect:
  findings:
    - { severity: warning, code: version-unknown, member: cp-3, message: "*it does not answer" }
    - { severity: warning, code: version-unknown, message: "*nobody has said which version it will run" }
---
name: a maximum below the minimum is refused
settings: { minimum: "3.5", maximum: "3.4" }
expect: { problems: [{ path: maximum, message: "* is below the minimum, *" }] }
