apiVersion: runner.dev/v1alpha1
kind: JoinPolicy
metadata: {name: cel}
spec:
  plugins:
  - name: rules
    source: builtin:cel-rules
    operations: [join, replace, promote, remove]
    settings:
      checks:
      - {code: too-many, expression: 'size(cluster.members) < 7', message: the cluster is large enough}
