name: Slack is told how the run ended
settings: { format: slack, cluster: prod-1 }
events:
  - { kind: run-started, run: "0199", operation: join, member: cp-4 }
  - { kind: run-finished, outcome: joined, exitStatus: 0, message: cp-4 is a voter, hints: [], durationMs: 4200 }
hostCalls:
  - ask: { secret: { name: url } }
    reply: { secret: "https://hooks.slack.example/services/T0/B0/s3cr3t" }
  - ask: { http: { method: POST, json: { text: "join of cp-4 in prod-1: joined in 4.2 s: cp-4 is a voter" }, timeoutMs: 7000 } }
    reply: { http: { status: 200 } }
expect: { told: true }
---
name: a server in trouble is tried again, as late as it asks
events: [{ kind: run-finished, outcome: joined, exitStatus: 0, message: ok, durationMs: 1 }]
hostCallsInOrder: true
hostCalls:
  - ask: { secret: { name: url } }
    reply: { secret: "https://hooks.example/s3cr3t" }
  - ask: { http: { timeoutMs: 7000 } }
    refused: { kind: unavailable, message: "POST https://hooks.example/s3cr3t: connection refused" }
  - ask: { http: { headers: [{ name: runner-delay-ms, value: "200" }] } }
    reply: { http: { status: 429, headers: [{ name: retry-after, value: "2" }] } }
  - ask: { http: { headers: [{ name: runner-delay-ms, value: "2000" }] } }
    reply: { http: { status: 500 } }
expect:
  error: "the webhook took no message in 3 attempts: it answered 500"
  log: ["attempt 1 failed: unavailable", "attempt 2 failed: it answered 429"]
---
name: a lost voter is an alert
settings: { format: alertmanager, cluster: prod-1 }
events: [{ kind: voter-lost, cluster: c1d, member: cp-2, id: 8e9e, voters: 3, alive: 2, message: cp-2 is lost }]
hostCalls:
  - ask: { secret: { name: url } }
    reply: { secret: "https://alerts.example:9093" }
  - ask: { http: { url: "*/api/v2/alerts", body: "*EtcdVoterLost*" } }
    reply: { http: { status: 200 } }
expect: { told: true }
---
name: nothing is asked of the world where there is nothing to tell
settings: { when: trouble }
events: [{ kind: run-finished, outcome: joined, exitStatus: 0, message: ok, durationMs: 1 }]
expect: { told: true }
---
name: a URL in the settings is refused
settings: { urlSecret: "https://hooks.example/s3cr3t" }
expect: { problems: [urlSecret] }
