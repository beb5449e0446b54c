name: a line without an end is logged
settings: {code: "print('half', end='')"}
expect: {findings: [{}], log: ['info: half']}
---
name: a file
settings: {code: "open('/etc/hosts')"}
expect: {error: "FileNotFoundError: *'/etc/hosts' (health_check.py, line *)"}
---
name: a late import
settings: {code: "importlib.import_module('sqlite3')"}
expect: {error: ModuleNotFoundError*}
---
name: a time zone
now: 2031-07-01T16:30:00Z
settings: {code: "datetime.datetime.now(zoneinfo.ZoneInfo('Europe/Zurich')).hour"}
expect: {findings: [{message: "18"}]}
---
name: a time zone of dateutil
now: 2031-07-01T16:30:00Z
settings: {code: "datetime.datetime.now(dateutil.tz.gettz('Europe/Berlin')).hour"}
expect: {findings: [{message: "18"}]}
---
name: the time zones cannot be changed
settings: {code: "open('/usr/share/zoneinfo/UTC', 'w')"}
expect: {error: PermissionError*}
---
name: ssl
settings: {code: "importlib.import_module('ssl')"}
expect: {error: ModuleNotFoundError*runner_plugin.http*}
---
name: a socket
settings: {code: "socket.socket()"}
expect: {error: PermissionError*runner_plugin.http*}
---
name: http.client
settings: {code: "http.client.HTTPSConnection('a.example').request('GET', '/')"}
expect: {error: PermissionError*runner_plugin.http*}
---
name: urllib raises for a status
settings: {code: "urllib.request.urlopen('https://a.example')"}
hostCalls: [{ask: http, reply: {http: {status: 503}}}]
expect: {error: "HTTPError: HTTP Error 503*"}
---
name: requests sends JSON
settings: {code: "requests.post('https://a.example', json={'a': 1}, timeout=2).json()['city']"}
hostCalls: [{ask: {http: {json: {a: 1}, timeoutMs: 2000}}, reply: {http: {status: 200, json: {city: zürich}}}}]
expect: {findings: [{message: zürich}]}
---
name: requests has its own timeout
settings: {code: "requests.get('https://a.example')"}
hostCalls: [{ask: http, refused: {kind: timeout, message: no answer}}]
expect: {error: ReadTimeout*}
---
name: a UUID
settings: {code: "uuid.uuid4()"}
expect: {findings: [{}]}
---
name: requests retries, and runner waits in between
settings: {code: "get_with_retries()"}
hostCallsInOrder: true
hostCalls:
- {ask: http, refused: {kind: unavailable, message: nobody there}}
- {ask: http, reply: {http: {status: 503, headers: {Retry-After: 3}}}}
- {ask: {http: {headers: {runner-delay-ms: 3000}, timeoutMs: 4000}}, reply: {http: {status: 200}}}
expect: {findings: [{message: "200"}]}
---
name: requests gives up
settings: {code: "get_with_retries()"}
hostCalls: [{ask: http, times: 3, reply: {http: {status: 503}}}]
expect: {error: "RetryError: too many 503*"}
---
name: without retries, a server that is down is a ConnectionError
settings: {code: "requests.get('https://a.example')"}
hostCalls: [{ask: http, refused: {kind: unavailable, message: nobody there}}]
expect: {error: "ConnectionError: unavailable: nobody there*"}
