name: inside the window
now: 2026-11-23T21:00:00Z
settings:
  timeZone: Europe/Berlin
  windows: [{ days: [mon, thu], from: "22:00", to: "04:00" }]
  freezes: [{ from: 2026-12-20, to: 2027-01-06, reason: year-end freeze }]
expect: { findings: [] }
---
name: before the window
now: 2026-11-23T20:59:59Z
newcomer: { name: cp-4 }
settings:
  timeZone: Europe/Berlin
  windows: [{ days: [mon, thu], from: "22:00", to: "04:00" }]
expect:
  findings:
    - severity: error
      code: outside-window
      message: it is Mon 2026-11-23 21:59 (Europe/Berlin), outside the maintenance windows
      remedy: try again from Mon 2026-11-23 22:00 (Europe/Berlin)
---
name: the night in which New York's clocks go forward has its window an hour earlier in UTC
now: 2026-03-08T13:00:00Z
settings: { timeZone: America/New_York, windows: [{ from: "09:00", to: "17:00" }] }
expect: { findings: [] }
---
name: in a freeze
now: 2026-12-24T12:00:00Z
settings: { freezes: [{ from: 2026-12-20, to: 2027-01-06, reason: year-end freeze }] }
expect:
  findings: [{ severity: error, code: change-freeze, message: "* in a change freeze (year-end freeze) until *" }]
---
name: without windows and freezes it refuses its settings
expect: { problems: [{ path: "", message: "give `windows`, `freezes` or both*" }] }
---
name: a time zone that does not exist
settings: { timeZone: Europe/Atlantis, freezes: [] }
expect: { problems: [timeZone] }
