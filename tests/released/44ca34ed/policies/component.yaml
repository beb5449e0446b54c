apiVersion: runner.dev/v1alpha1
kind: JoinPolicy
metadata: {name: component}
spec:
  gate: {maxLag: 20, stability: 2s, interval: 100ms}
  timeouts: {lock: 1h, approval: 15m}
  onApprovalTimeout: Leave
  staleLearner: Fail
  silentLearner: Wait
  seed: Auto
  backup: {folder: /var/backups/etcd, keep: 5, maxAge: 1h}
  plugins:
  - name: gate
    source: gate.wasm
    limits: {cpu: 500ms, wall: 5s, memory: 64Mi}
    failurePolicy: Ignore
    mode: Monitor
    order: -1
    waivers:
    - {code: version-too-old, member: cp-1, until: 2026-12-31, reason: cp-1 is replaced in December}
