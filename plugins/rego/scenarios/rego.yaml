# runner plugin test builtin:rego plugins/rego/scenarios
name: voters in different zones are allowed
settings:
  data: { zoneLabel: zone }
  modules:
  - |
    package etcd
    import data.lib.labels

    deny_zones contains {"msg": msg, "code": "same-zone", "remedy": "choose another node"} if {
      some zone in labels.values(input.change.votersAfter, data.zoneLabel)
      count([v | some v in input.change.votersAfter; v.labels[data.zoneLabel] == zone]) > 1
      msg := sprintf("two voters in %s", [zone])
    }

    warn contains "no ticket" if not input.change.labels.ticket
  - |
    package lib.labels
    values(members, key) := {m.labels[key] | some m in members}
change: { labels: { ticket: CHG1 } }
cluster: { members: [{ name: cp-1, labels: { zone: a } }, { name: cp-2, labels: { zone: b } }] }
newcomer: { name: cp-3, labels: { zone: c } }
expect: { findings: [] }
---
name: two voters in one zone are refused
settings:
  data: { zoneLabel: zone }
  modules:
  - |
    package etcd
    import data.lib.labels

    deny_zones contains {"msg": msg, "code": "same-zone", "remedy": "choose another node"} if {
      some zone in labels.values(input.change.votersAfter, data.zoneLabel)
      count([v | some v in input.change.votersAfter; v.labels[data.zoneLabel] == zone]) > 1
      msg := sprintf("two voters in %s", [zone])
    }

    warn contains "no ticket" if not input.change.labels.ticket
  - |
    package lib.labels
    values(members, key) := {m.labels[key] | some m in members}
cluster: { members: [{ name: cp-1, labels: { zone: a } }, { name: cp-2, labels: { zone: b } }] }
newcomer: { name: cp-3, labels: { zone: b } }
expect:
  findings:
  - { severity: error, code: same-zone, message: two voters in b, remedy: choose another node }
  - { severity: warning, code: rego, message: no ticket }
---
name: rules in the old syntax run as they are
settings:
  regoVersion: v0
  modules:
  - |
    package main
    violation[{"msg": msg, "details": {}}] {
      m := input.cluster.members[_]
      semver.compare(m.version, "3.6.0") < 0
      regex.match("^cp-[0-9]$", m.name)
      print("too old:", m.name)
      msg := sprintf("%v runs %v", [m.name, m.version])
    }
cluster: { healthy: 3.6.1 x 2, members: [{ name: cp-3, version: 3.5.16 }] }
expect: { findings: [{ severity: error, message: cp-3 runs 3.5.16 }], log: ["too old: cp-3"] }
---
name: every form of a result counts
settings:
  modules:
  - |
    package main
    default deny_never := false
    deny_removal if not input.newcomer
    deny_key[msg] if msg := "as a key"
    deny_odd contains 7
change: { operation: remove, leaving: cp-3 }
expect:
  findings: [{ message: "deny_removal: true" }, { message: as a key }, { message: "deny_odd: 7" }]
---
name: the time is that of the call
now: 2027-01-31T23:30:00Z
settings:
  modules:
  - |
    package main
    berlin := [time.now_ns(), "Europe/Berlin"]
    warn contains concat(" ", [input.time, time.weekday(berlin), json.marshal([time.date(berlin), time.clock(berlin)])])
    warn contains json.marshal(time.date(time.add_date(time.now_ns(), 0, 1, 0)))
    deny contains "frozen" if {
      time.now_ns() + time.parse_duration_ns("1h30m") == time.parse_rfc3339_ns("2027-02-01T02:00:00+01:00")
    }
expect:
  findings:
  - { message: "2027-01-31T23:30:00Z Monday [[2027,2,1],[0,30,0]]" }
  - { message: "[2027,3,3]" }
  - { message: frozen }
---
name: an error in a function fails the check
role: health-check
settings:
  modules: ["package main\ndeny contains \"late\" if time.clock([0, \"Mars\"])[0] > 17"]
expect: { error: "modules[0]: line 2, column *`Mars` is not a time zone*" }
---
name: a learner that is behind waits
settings:
  modules:
  - |
    package main
    wait contains {"msg": "behind", "retryAfterMs": 2000} if input.window[count(input.window) - 1].lag > 10
    reject contains "hopeless" if input.window[_].lag > 1000
samples: { lag: [0, 11] }
expect: { verdict: { wait: behind } }
---
name: one that is close is approved
settings:
  modules:
  - |
    package main
    wait contains {"msg": "behind", "retryAfterMs": 2000} if input.window[count(input.window) - 1].lag > 10
    reject contains "hopeless" if input.window[_].lag > 1000
samples: { lag: [11, 10] }
expect: { verdict: approve }
---
name: a rejection comes before a wait
settings:
  modules:
  - |
    package main
    wait contains {"msg": "behind", "retryAfterMs": 2000} if input.window[count(input.window) - 1].lag > 10
    reject contains "hopeless" if input.window[_].lag > 1000
samples: { lag: [2000] }
expect: { verdict: { reject: hopeless } }
---
name: the old syntax is refused with a way on
settings:
  modules: ["package lib", "package main\n\ndeny[msg] { msg := 1 }"]
expect: { problems: [{ path: "modules[1]", message: "line 3, column *set `regoVersion: v0`" }] }
---
name: an unknown function is found where no evaluation comes
settings:
  modules: ["package main\ndeny contains 1 if {\n  false\n  http.send({})\n}"]
expect: { problems: [{ path: "modules[0]", message: "line 4, column *: there is no function `http.send`" }] }
---
name: an unsafe variable is refused
settings:
  modules: ["package main\ndeny contains 1 if inptu.now > 0"]
expect: { problems: [{ path: "modules[0]", message: "line 2, column 20: *inptu*" }] }
---
name: a misspelt rule does not allow everything
settings:
  modules: ["package main\ndney contains 1"]
expect: { problems: [{ path: modules, message: "the package `main` has none of the rules deny, *" }] }
---
name: nor does a misspelt package
settings:
  package: mian
  modules: ["package main\ndeny contains 1"]
expect: { problems: [{ path: package, message: "no module has this package, only main" }] }
---
name: rules of a second package are not left out in silence
settings:
  modules: ["package a\nwarn contains 1", "package b\ndeny contains 1"]
expect: { problems: [{ path: "modules[1]", message: "*only `a` is asked*" }] }
---
name: data cannot hide a rule
settings:
  data: { main: { deny: [] } }
  modules: ["package main\ndeny contains 1"]
expect: { problems: [{ path: data.main.deny, message: "is also a rule of modules[0]" }] }
---
name: a rule with a suffix is asked although its name is also a key, a local variable, or read by a test
settings:
  data: { reject_old: true }
  modules:
  - |
    package main
    reject_old if data.reject_old
    wait if { reject_old := false; reject_old }
    test_old if reject_old
samples: { lag: [0] }
expect: { verdict: reject }
---
name: a rule with a suffix that a library reads through an import is a helper
settings:
  modules:
  - "package main\nwait_samples := 1\nwait if data.lib.is_short"
  - "package lib\nimport data.main.wait_samples as least\nis_short if count(input.window) < least"
samples: { lag: [0] }
expect: { verdict: approve }
---
name: a rule with a suffix in a library is not left out in silence
settings:
  modules: ["package main\nwait if false", "package lib\nreject_old if true"]
expect: { problems: [{ path: "modules[1]", message: "*nothing asks or reads the rule `reject_old`; only `main` is asked*" }] }
---
name: the documented differences from OPA
settings:
  modules:
  - |
    package main
    warn contains "fractions are binary" if 0.1 + 0.2 != 0.3
expect:
  findings:
  - { severity: warning, message: fractions are binary }
---
name: a malformed pattern fails the check
role: health-check
settings:
  data: { pattern: '[a' }
  modules: ["package main\ndeny if regex.match(data.pattern, input.cluster.id)"]
expect: { error: "*regex*" }
---
name: also in a function for which the interpreter would have no result
role: health-check
settings:
  data: { pattern: '[a' }
  modules: ["package main\ndeny if regex.replace(input.cluster.id, data.pattern, \"\") == \"\""]
expect: { error: "modules[0]: line 2, column *`regex.replace` does not take*" }
---
name: a negation of what is absent hides no refusal of OPA's, and a removal has no newcomer
settings:
  modules:
  - |
    package main
    is_quiet if every m in input.cluster.members { not "NOSPACE" in m.problems }
    deny contains "an alarm, or not known" if not is_quiet
    deny contains "a wrong name" if not strings.any_prefix_match(input.newcomer.name, ["etcd-"])
cluster: { healthy: 3.6.1 x 2, members: [{ name: cp-3, reachable: false }] }
change: { operation: remove, leaving: cp-3 }
expect: { findings: [{ severity: error, message: "an alarm, or not known" }] }
---
name: a line may begin with a bracket, and a rule's name may have several parts
settings:
  modules:
  - |
    package main
    half := 0.5
    deny.size contains m.name if {
      some m in input.cluster.members
      (m.dbSize - m.dbSizeInUse) / m.dbSize > half
      half
      (1 + 1) == 2
    }
    deny.zones[m.name] contains "never" if { some m in input.cluster.members; m.name == "nobody" }
    deny_nested[name].zones contains "never" if { some name in ["a"]; name == "b" }
    deny.off := input.cluster.quorum > 9
    deny.by.key[name] contains "a key" if some name in ["a"]
cluster: { members: [{ name: cp-1, dbSize: 100, dbSizeInUse: 10 }] }
expect: { findings: [{ message: cp-1 }, { message: a key }] }
---
name: each of several bodies has the rule's head
settings:
  regoVersion: v0
  modules:
  - |
    package main
    deny[why] { why := "first" } { why := pick(2) } { why := "never"; false }
    pick(n) = word { n == 1; word := "one" } { n == 2; word := "second" }
expect: { findings: [{ message: first }, { message: second }] }
---
name: a function may have definitions in several modules
settings:
  modules:
  - "package main\ndescribe(1) := \"one\"\ndeny contains describe(n) if some n in [1, 2]"
  - "package main\nwarn if false\ndescribe(n) := word if { some word in [\"two\"]; n == 2 }"
expect: { findings: [{ message: one }, { message: two }] }
---
name: a rule with a suffix that another rule reads is not left out in silence
settings:
  modules: ["package main\nreject_env contains 1 if input.now > 0\nwait if count(reject_env) == 0"]
expect: { problems: [{ path: "modules[0]", message: "*`reject_env` is not asked, because another rule reads it*" }] }
---
name: a constant with a suffix is no verdict
settings:
  modules: ["package main\nwait_seconds := 30\nwait if false"]
expect: { problems: [{ path: "modules[0]", message: "*nothing asks or reads the rule `wait_seconds`*" }] }
---
name: a fixture of a test is read
settings:
  modules: ["package main\nfixture := {\"now\": 1}\nwait if input.now == 1\ntest_wait if wait with input as fixture"]
samples: { lag: [0] }
expect: { verdict: approve }
---
name: a test for a label that does not apply leaves the negation of that label true
settings:
  modules:
  - |
    package main
    deny contains "no ticket" if { input.change.operation == "remove"; not input.change.labels.ticket }
    deny contains "a wrong ticket" if not startswith(input.change.labels.ticket, "CHG")
expect: { findings: [{ message: a wrong ticket }] }
---
name: one that applies refuses alone, as in OPA
settings:
  modules:
  - |
    package main
    deny contains "no ticket" if not input.change.labels.ticket
    deny contains "a wrong ticket" if not startswith(input.change.labels.ticket, "CHG")
expect: { findings: [{ message: no ticket }] }
---
name: an entry refuses, with some
role: health-check
settings:
  modules:
  - |
    package etcd
    deny contains "too soon" if { not input.change.leavingIsLost; some entry in input.history; entry.hasChangedVoters }
change: { history: [{ ago: 10m }] }
expect: { findings: [{ severity: error }] }
---
name: a history that cannot be read is an error, with some
role: health-check
settings:
  modules:
  - |
    package etcd
    deny contains "too soon" if { not input.change.leavingIsLost; some entry in input.history; entry.hasChangedVoters }
change: { historyError: permission denied }
expect: { error: "*permission denied" }
---
name: a repair does not come to the history, with some
role: health-check
settings:
  modules:
  - |
    package etcd
    deny contains "too soon" if { not input.change.leavingIsLost; some entry in input.history; entry.hasChangedVoters }
change: { historyError: permission denied, operation: replace, leaving: cp-1, leavingIsLost: true }
expect: { findings: [] }
---
name: an entry refuses, with an index
role: health-check
settings:
  modules:
  - |
    package etcd
    deny contains "too soon" if { not input.change.leavingIsLost; input.history[_].at > input.now - 3600000 }
change: { history: [{ ago: 10m }] }
expect: { findings: [{ severity: error }] }
---
name: a history that cannot be read is an error, with an index
role: health-check
settings:
  modules:
  - |
    package etcd
    deny contains "too soon" if { not input.change.leavingIsLost; input.history[_].at > input.now - 3600000 }
change: { historyError: permission denied }
expect: { error: "*permission denied" }
---
name: a repair does not come to the history, with an index
role: health-check
settings:
  modules:
  - |
    package etcd
    deny contains "too soon" if { not input.change.leavingIsLost; input.history[_].at > input.now - 3600000 }
change: { historyError: permission denied, operation: replace, leaving: cp-1, leavingIsLost: true }
expect: { findings: [] }
---
name: a history that cannot be read is an error, with a default
role: health-check
settings:
  modules:
  - |
    package etcd
    deny contains "too soon" if { not input.change.leavingIsLost; count(object.get(input, "history", [])) > 0 }
change: { historyError: permission denied }
expect: { error: "*permission denied" }
---
name: a history that cannot be read is an error, under another name
role: health-check
settings:
  modules:
  - |
    package etcd
    deny contains "too soon" if { not input.change.leavingIsLost; facts := input; facts.history[0].operation == "join" }
change: { historyError: permission denied }
expect: { error: "*permission denied" }
---
name: a refusal that OPA lacks names the absent value, and the way to allow it
settings:
  data: { tickets: [{ id: CHG1, nodes: [cp-4] }] }
  modules:
  - |
    package main
    ticket := t if { some t in data.tickets; t.id == input.change.labels.ticket }
    team := "a" if input.change.leavingIsLost
    deny contains "never" if { not startswith(team, "a"); input.cluster.quorum > 9 }
    deny contains "for another node" if not input.newcomer.name in ticket.nodes
change: { labels: { ticket: invented } }
expect:
  findings:
  - message: for another node
    remedy: >-
      the rule applies because `ticket.nodes` is absent in modules[0], line 5;
      only if every change without that value is fine, the policy's author can put `_ = ticket.nodes` before that condition,
      within the rule's braces
---
name: a waiver of one code does not end the refusal with another
settings:
  modules:
  - |
    package main
    deny contains {"code": "no-ticket", "msg": "none"} if not input.change.labels.ticket
    deny contains {"code": "bad-ticket", "msg": "bad", "remedy": "ask"} if not startswith(input.change.labels.ticket, "CHG")
expect: { findings: [{ code: no-ticket }, { code: bad-ticket, remedy: "ask (the rule applies because *)" }] }
---
name: a learner waits for an absent value
settings:
  modules:
  - |
    package main
    approvers := ["a"] if input.change.labels.approved
    wait contains "not approved" if not "a" in approvers
samples: { lag: [0] }
expect: { verdict: { wait: "not approved (the rule applies because `approvers` is absent *)" } }
---
name: a message that names the absent value does not end the refusal of a negation
settings:
  modules:
  - |
    package main
    is_wrong if not startswith(input.change.labels.team, "a")
    deny contains msg if {
      not startswith(input.change.labels.ticket, "CHG")
      msg := sprintf("bad ticket %s", [input.change.labels.ticket])
    }
    deny contains {"msg": "bad team", "details": {"team": input.change.labels.team}} if is_wrong
    deny contains sprintf("no negation, as in OPA: %s", [input.change.labels.ticket]) if input.cluster.quorum > 0
    deny contains "no team" if { input.cluster.quorum > 9; not input.change.labels.team; not input.change.labels.ticket }
expect: { findings: [{ message: bad ticket (absent) }, { message: bad team }] }
---
name: a rule reads a member's metrics
settings:
  modules:
  - |
    package main
    wait contains "the disk is not known to be fast" if not runner.metric(input.candidate, "fsync").quantile < 0.016
newcomer: { name: cp-4 }
change: { metrics: { fsync: { cp-4: { quantile: 0.004 } } } }
samples: { lag: [0] }
expect: { verdict: approve }
---
name: a quantile that is absent is not low
settings:
  modules:
  - |
    package main
    wait contains "the disk is not known to be fast" if not runner.metric(input.candidate, "fsync").quantile < 0.016
newcomer: { name: cp-4 }
change: { metrics: { fsync: { cp-4: { value: 3 } } } }
samples: { lag: [0] }
expect: { verdict: wait }
---
name: a metric that cannot be read is an error, and not an absent value
role: health-check
settings:
  modules:
  - |
    package main
    deny contains "too many elections" if {
      some member in input.cluster.members
      runner.metric(member, "elections").value > 3
    }
change: { metrics: { elections: { cp-1: { value: 0 }, cp-2: { error: no answer }, cp-3: { value: 0 } } } }
expect: { error: "*no answer*" }
---
name: a rule in the form of an alert waits for its window
role: promotion
settings:
  modules:
  - |
    package main
    wait if runner.metric(input.candidate, "fsync").quantile > 0.016
newcomer: { name: cp-4 }
change: { metrics: { fsync: { cp-4: { value: 3 } } } }
samples: { lag: [0] }
expect: { verdict: { wait: "*fsync* of cp-4 has not been measured*" } }
---
name: and for its observations
role: promotion
settings:
  modules:
  - |
    package main
    wait if { m := runner.metric(input.candidate, "fsync"); q := m.quantile; not q < 0.016 }
newcomer: { name: cp-4 }
change: { metrics: { fsync: { cp-4: { value: 3, rate: 0.1 } } } }
samples: { lag: [0] }
expect: { verdict: { wait: "*0.1 a second*" } }
---
name: and approves a fast disk
role: promotion
settings:
  modules:
  - |
    package main
    wait if runner.metric(input.candidate, "fsync").quantile > 0.016
newcomer: { name: cp-4 }
change: { metrics: { fsync: { cp-4: { rate: 9, quantile: 0.004 } } } }
samples: { lag: [0] }
expect: { verdict: approve }
---
name: a misspelt field of a metric approves nothing
role: promotion
settings:
  modules:
  - |
    package main
    wait if runner.metric(input.candidate, "fsync").p99 > 0.016
newcomer: { name: cp-4 }
change: { metrics: { fsync: { cp-4: { rate: 9, quantile: 0.004 } } } }
samples: { lag: [0] }
expect: { verdict: { wait: "*no field*p99*" } }
---
name: a quantile that is still to come rejects nothing
role: promotion
settings:
  modules:
  - |
    package main
    reject if not runner.metric(input.candidate, "fsync").quantile < 0.016
newcomer: { name: cp-4 }
change: { metrics: { fsync: { cp-4: { value: 3 } } } }
samples: { lag: [0] }
expect: { verdict: wait }
---
name: one failed reading undoes no join
role: promotion
settings:
  modules:
  - |
    package main
    wait if runner.metric(input.candidate, "fsync").quantile > 0.016
newcomer: { name: cp-4 }
change: { metrics: { fsync: { cp-4: { error: no answer } } } }
samples: { lag: [0] }
expect: { verdict: { wait: "no answer" } }
---
name: a repair needs no metric
role: promotion
settings:
  modules:
  - |
    package main
    wait if { input.change.operation == "promote"; runner.metric(input.candidate, "fsync").quantile > 0.016 }
newcomer: { name: cp-4 }
change: { metrics: { fsync: { cp-4: { error: no answer } } } }
samples: { lag: [0] }
expect: { verdict: approve }
---
name: a check cannot pass for lack of a quantile
role: health-check
settings:
  modules:
  - |
    package main
    deny contains "slow" if runner.metric(input.cluster.members[0], "fsync").quantile > 0.016
newcomer: { name: cp-4 }
change: { metrics: { fsync: { cp-1: { value: 3 } } } }
expect: { error: "*whole window*" }
