apiVersion: runner.dev/v1alpha1
kind: JoinPolicy
metadata: {name: rego}
spec:
  plugins:
  - source: builtin:rego
    settings: {files: [freeze.rego], dataFiles: [freeze.yml, zones.json]}
