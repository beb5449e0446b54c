apiVersion: runner.dev/v1alpha1
kind: JoinPolicy
metadata: {name: prod}
spec:
  plugins:
  - source: oci://127.0.0.1:11905/plugins/gate:1
