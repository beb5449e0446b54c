# Everything that a policy can say, beside a document of kubeadm's.
apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
kubernetesVersion: v1.34.1
etcd:
  local:
    extraArgs:
    - name: quota-backend-bytes
      value: "8589934592"
---
apiVersion: runner.dev/v1alpha1
kind: JoinPolicy
metadata:
  name: production
spec:
  gate:
    maxLag: 20
    stability: 2s
    interval: 100ms
  timeouts:
    discover: 20s
    lock: 1h
    learnerSlot: 0s
    add: 30s
    start: 1h30m
    stall: 90s
    approval: 15m
    promote: 1m
    verify: 1m
    announce: 30s
    undo: 2m
  onApprovalTimeout: Leave
  staleLearner: Fail
  silentLearner: Wait
  seed: Auto
  backup: {folder: /var/backups/etcd, keep: 5, maxAge: 1h}
  plugins:
  - name: version-window
    source: plugins/version-window.wasm
    digest: sha256:84c56a083d69a5a3a5a9a1d6a7f2b9e0c4d1f6e8b7a9c0d2e4f6081a3b5c7d9e
    settings:
      minimum: "3.5.0"
      nested: {list: [1, 2.5, true, null]}
    limits: {cpu: 500ms, wall: 5s, memory: 64Mi, bytes: 1048576}
    failurePolicy: Fail
    mode: Enforce
    order: -1
    waivers:
    - code: too-old
      member: cp-1
      until: 2026-12-31
      reason: cp-1 is replaced in December
    - code: skew
      until: "2026-06-30T18:00:00+02:00"
      reason: |
        upgrade under way
  - source: oci://registry.example/team/notify:v2
    mode: Monitor
    failurePolicy: Ignore
    grants:
      random: true
      http:
      - hosts: [hooks.example.com]
        methods: [POST]
        ports: [443, 8443]
        privateNetworks: [10.20.0.0/16]
      kubernetes:
      - {apiVersion: v1, kind: Node}
      probes:
        fsync: [/var/lib/etcd]
        members: true
      etcd:
        status: true
        prefixes: [/registry/leases/]
      secrets:
        hook: {file: hook.txt}
        token: {env: HOOK_TOKEN}
        other: {kubernetes: {namespace: kube-system, name: hook, key: url}}
