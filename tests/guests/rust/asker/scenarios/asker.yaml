name: a secret is said by its name
settings: { ask: [secret, http], fail: true }
hostCalls:
  - ask: { secret: { name: hook } }
    reply: { secret: "https://hooks.example/T0k3n-in-the-path" }
  - ask: { http: { method: POST, url: "https://hooks.example/*", headers: { content-type: application/json }, json: ["*"] } }
    reply: { http: { status: 200, body: thank you } }
expect:
  error: "the hook is [secret hook]; [secret hook] answered thank you"
  log: ["info: the hook is [secret hook]"]
---
name: what the world refuses is said
settings: { ask: [memory] }
hostCalls: [{ ask: memory, refused: { kind: unavailable, message: no /proc here } }]
expect: { error: "*no /proc here*" }
---
name: random bytes are the same in each test
settings: { ask: [random], fail: true }
expect: { error: "a random number: *" }
---
name: in order
settings: { ask: [memory, secret] }
hostCalls:
  - { ask: memory, reply: { space: { total: 8, available: 4 } } }
  - { ask: { secret: { name: hook } }, reply: { secret: nothing-much } }
hostCallsInOrder: true
expect: { told: true, log: ["memory: 8 bytes"] }
---
name: what is not granted is refused by name
grants: { random: true }
expect: { refused: "*imports what it was not granted: *runner:plugin/secrets@0.1.5*" }
