# runner plugin test builtin:steady-sync plugins/steady-sync/scenarios
name: close for long enough is approved
samples: { lag: [5000, 100, 3, 0, 0, 0], every: 500ms }
expect: { verdict: approve }
---
name: far behind has to wait, with the worst lag of the last samples
settings: { maxLag: 50 }
samples: { lag: [900, 0, 60, 0, 120, 0], every: 50ms }
expect: { verdict: { wait: "lag 120 > 50 in 2 of the last 5 samples" } }
---
name: the number of samples alone is not enough
samples: { lag: [1, 1, 1, 1, 1], every: 10ms }
expect: { verdict: { wait: { reason: "steady for 40 ms: 160 ms to go", retryAfterMs: 160 } } }
---
name: a new leader starts the stretch anew
settings: { samples: 2, forMs: 1000 }
samples:
  - { lag: 0 }
  - { lag: 0, after: 5s }
  - { lag: 0, after: 100ms, leader: cp-2, term: 3 }
  - { lag: 0, after: 300ms }
expect: { verdict: { wait: "leader changed 300 ms ago: 700 ms to go" } }
---
name: a candidate that does not answer has to wait
samples:
  - { lag: 0 }
  - { lag: 0, reachable: false }
expect: { verdict: { wait: it did not answer the last request } }
---
name: it gives up where it is told to
settings: { rejectAfterMs: 1000 }
samples: { lag: [50, 5000, 50, 5000, 50, 5000], every: 300ms }
expect: { verdict: { reject: "gave up after 1000 ms: *" } }
---
name: bad settings are refused by path
settings: { samples: 0, forMs: 600001, rejectAfterMs: 600001 }
expect: { problems: [samples, forMs, { path: rejectAfterMs, message: "*nothing is ever approved" }] }
---
name: a misspelt setting is refused by its name
settings: { maxlag: 1 }
expect: { problems: [maxlag] }
