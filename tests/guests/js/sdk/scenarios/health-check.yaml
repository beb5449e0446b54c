name: URLs and text are as in Node.js, and the top level may log and read the clock
settings: { use: web }
expect: { findings: [], log: [loaded in this century] }
---
name: JSON is read as UTF-8
settings: { use: get }
hostCalls:
- ask: { http: { method: GET, url: "https://tickets.example/city?q=%C3%BC" } }
  reply: { http: { status: 200, body: '{"city": "zürich"}' } }
expect: { findings: [], log: [city zürich] }
---
name: the JSON of an error page is no answer
settings: { use: get }
hostCalls:
- ask: { http: { method: GET } }
  reply: { http: { status: 503, body: '{"city": "none"}' } }
expect: { error: the server answered with status 503 }
---
name: a page that is not JSON
settings: { use: get }
hostCalls:
- ask: { http: { method: GET } }
  reply: { http: { status: 200, body: <html> } }
expect: { error: "the answer is not JSON: *" }
---
name: a request without an answer
settings: { use: get }
hostCalls:
- ask: { http: { method: GET } }
  refused: { kind: timeout, message: too slow }
expect: { error: "timeout: too slow" }
---
name: JSON is sent
settings: { use: post }
hostCalls:
- ask: { http: { method: POST, headers: { content-type: application/json }, json: { city: zürich } } }
  reply: { http: { status: 201 } }
expect: { findings: [], log: [status 201] }
---
name: a source for contract 0.1.1 sends a request
settings: { use: old }
hostCalls:
- ask: { http: { method: GET, url: "https://tickets.example/" } }
  reply: { http: { status: 204 } }
expect: { findings: [], log: [status 204] }
---
name: a missing field
settings: { use: noHeaders }
expect: { error: "TypeError: http.send: request.headers must be an array, not undefined" }
---
name: text in place of bytes
settings: { use: textBody }
expect: { error: "TypeError: http.send: request.body must be a Uint8Array, not a string" }
---
name: a number in place of text
settings: { use: numberHeader }
expect: { error: "TypeError: http.send: request.headers[0].value must be a string, not 5" }
---
name: an unknown option
settings: { use: unknownOption }
expect: { error: "TypeError: http: unknown option `city`, expected one of *" }
---
name: a method without its argument
settings: { use: noKey }
expect: { error: "TypeError: cluster.label: key must be a string, not undefined" }
---
name: a finding with a wrong field
settings: { use: badFinding }
expect: { error: "TypeError: finding.remedy must be a string, not 5" }
---
name: a stack names the source
settings: { use: stack }
expect:
  error: deep down
  log: ["*at fail (src/health-check.js:16)", "*at healthCheck (src/health-check.js:42)"]
---
name: promises and timers run in the order of Node.js
settings: { use: order }
expect: { findings: [] }
---
name: a sleep moves the clock on, and delays the next request
settings: { use: retry }
hostCalls:
- { ask: http, reply: { http: { status: 503 } } }
- { ask: { http: { headers: { runner-delay-ms: 60000 } } }, reply: { http: { status: 200 } } }
expect: { findings: [{ message: "60000" }] }
---
name: a timer that aborts becomes the request's timeout
settings: { use: abort }
hostCalls: [{ ask: { http: { timeoutMs: 1500 } }, refused: { kind: timeout, message: too slow } }]
expect: { findings: [{ message: '"AbortError"' }] }
---
name: a request that nothing awaits is sent, and its failure is logged
settings: { use: forget }
hostCalls: [{ ask: http, refused: { kind: unavailable, message: nobody there } }]
expect: { findings: [{}], log: ["unhandled rejection: *nobody there"] }
---
name: a denied request names the grant
settings: { use: denied }
grants: { http: [{ hosts: [other.example] }] }
expect: { error: 'TypeError: fetch failed: denied: *http: [{hosts: ["tickets.example"]}]' }
---
name: a promise that nothing settles
settings: { use: never }
expect: { error: "*nothing will settle" }
---
name: crypto needs no capability
settings: { use: uuid }
expect: { findings: [{ message: "*-*-4*-*-*" }] }
---
name: a time zone is not ignored
settings: { use: zone }
expect: { error: "*knows no time zones*" }
---
name: a forgotten await is shown with its place
settings: { use: noAwait }
expect: { error: "TypeError: not a function (src/tasks.js:*)" }
---
name: the console fills placeholders, and shows collections
settings: { use: print }
expect: { findings: [{}], log: ['n=3 [["a",1]]'] }
