# The least that runner needs of the Kubernetes API. Every right is optional: what is not granted is said, and the join goes on
# with etcd alone. Print it with `runner rbac`, apply it with `runner rbac | kubectl apply -f -`.
#
# Not listed, because everybody who is authenticated has it (system:public-info-viewer): GET /version.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: runner
  namespace: "kube-system"
---
# Finding etcd as kubeadm does: its static pods, and kubeadm's own configuration.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: runner-discovery
  namespace: kube-system
rules:
  - apiGroups: [""]
    resources: ["pods"]
    verbs: ["list"]
  - apiGroups: [""]
    resources: ["configmaps"]
    resourceNames: ["kubeadm-config"]
    verbs: ["get"]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: runner-discovery
  namespace: kube-system
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: runner-discovery
subjects:
  - kind: ServiceAccount
    name: runner
    namespace: "kube-system"
---
# Showing a join: the ConfigMap that says who is joining, and how far it is. An object that is yet to be made
# has no name that a rule could go by.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: runner-join
  namespace: "kube-system"
rules:
  - apiGroups: [""]
    resources: ["configmaps"]
    verbs: ["create"]
  - apiGroups: [""]
    resources: ["configmaps"]
    resourceNames: ["runner-etcd-joins"]
    verbs: ["get", "patch"]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: runner-join
  namespace: "kube-system"
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: runner-join
subjects:
  - kind: ServiceAccount
    name: runner
    namespace: "kube-system"
---
# Events on Nodes: a Node is in no namespace, so its Events are in this one, as the kubelet's are.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: runner-events
  namespace: default
rules:
  - apiGroups: ["events.k8s.io"]
    resources: ["events"]
    verbs: ["create"]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: runner-events
  namespace: default
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: runner-events
subjects:
  - kind: ServiceAccount
    name: runner
    namespace: "kube-system"
---
# Checking the control-plane nodes.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: runner-nodes
rules:
  - apiGroups: [""]
    resources: ["nodes"]
    verbs: ["list"]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: runner-nodes
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: runner-nodes
subjects:
  - kind: ServiceAccount
    name: runner
    namespace: "kube-system"
---
# Only for --mark-control-plane. Not bound: whoever may label and taint nodes may move every workload. Bind it with
#   kubectl create clusterrolebinding runner-mark --clusterrole=runner-mark --serviceaccount=kube-system:runner
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: runner-mark
rules:
  - apiGroups: [""]
    resources: ["nodes"]
    verbs: ["get", "patch"]
