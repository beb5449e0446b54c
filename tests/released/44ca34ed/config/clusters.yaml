apiVersion: runner.dev/v1alpha1
kind: ClusterList
clusters:
- name: berlin
  endpoints: ["https://10.0.0.1:2379", "https://10.0.0.2:2379"]
  pkiDir: berlin/pki             # paths are relative to this file
- name: lisbon
  endpoints: ["https://10.1.0.1:2379"]
  cacert: lisbon/ca.crt
  cert: lisbon/client.crt
  key: lisbon/client.key
  user: root                     # if etcd asks for one
  passwordFile: lisbon/password
  kubeconfig: lisbon/kubeconfig  # for labels, annotations, and plugins that read objects
  policy: five-voters.yaml       # instead of a policy in --plugins
