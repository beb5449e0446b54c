apiVersion: runner.dev/v1alpha1
kind: JoinPolicy
metadata: {name: freeze}
spec:
  plugins:
  - source: builtin:cel-rules
    settings: {checks: [{code: frozen, expression: 'true', message: the members are frozen}]}
