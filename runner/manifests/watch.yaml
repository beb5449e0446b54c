# `runner watch` for a kubeadm cluster whose etcd runs on the control-plane nodes. Set `image` and the arguments, then
# `kubectl apply -f watch.yaml`.
#
# The pods get their node's client certificate for etcd. It allows to read and write all data, every Secret included:
# whoever can change this DaemonSet or its image, or run a command in its pods, is root of the cluster.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: runner-watch
  namespace: kube-system
---
# Finding etcd by its pods, as a command on the node does.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: runner-watch
  namespace: kube-system
rules:
  - apiGroups: [""]
    resources: ["pods"]
    verbs: ["list"]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: runner-watch
  namespace: kube-system
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: runner-watch}
subjects:
  - {kind: ServiceAccount, name: runner-watch, namespace: kube-system}
---
# Only needed for `label:` and `annotation:`.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: runner-watch
rules:
  - apiGroups: [""]
    resources: ["nodes"]
    verbs: ["list"]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: runner-watch
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: runner-watch}
subjects:
  - {kind: ServiceAccount, name: runner-watch, namespace: kube-system}
---
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: runner-watch
  namespace: kube-system
spec:
  # An update does not wait for a pod on a node that is lost.
  updateStrategy:
    rollingUpdate: {maxUnavailable: 100%}
  selector:
    matchLabels: {app.kubernetes.io/name: runner-watch}
  template:
    metadata:
      labels: {app.kubernetes.io/name: runner-watch}
    spec:
      serviceAccountName: runner-watch
      priorityClassName: system-cluster-critical
      # Reaches the members' client and peer ports as they reach each other, whatever the network plugin does.
      hostNetwork: true
      # The pod resolves names as its node does, also while the cluster's DNS is down. If a notifier calls a Service by its
      # name, add `dnsPolicy: ClusterFirstWithHostNet`.
      nodeSelector: {node-role.kubernetes.io/control-plane: ""}
      tolerations:
        - {key: node-role.kubernetes.io/control-plane, operator: Exists, effect: NoSchedule}
        - {key: node.kubernetes.io/not-ready, operator: Exists}
      # A learner whose predecessor has already left still gets its vote.
      terminationGracePeriodSeconds: 120
      containers:
        - name: watch
          # The name in a release's image archive. It cannot be pulled: import the archive, or name your own copy.
          image: image.invalid/runner:0.4.0
          args:
            - watch
            - --all
            - --voters=3
            - --policy-first
            - --health-address=127.0.0.1:2383
          ports:
            - {name: health, containerPort: 2383}
          livenessProbe:
            httpGet: {host: 127.0.0.1, port: health, path: /livez}
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {host: 127.0.0.1, port: health, path: /readyz}
            timeoutSeconds: 5
          resources:
            requests: {cpu: 10m, memory: 64Mi}
          securityContext:
            # Only root may read kubeadm's keys.
            runAsUser: 0
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
            seccompProfile: {type: RuntimeDefault}
          # Each path is the same as on the node. So the pod obeys the node's files, and prints commands that work there.
          volumeMounts:
            - {name: config, mountPath: /etc/runner, readOnly: true}
            - {name: state, mountPath: /var/lib/runner}
            - {name: cache, mountPath: /var/cache/runner}
            - {name: manifests, mountPath: /etc/kubernetes/manifests, readOnly: true}
            - {name: data, mountPath: /var/lib/etcd, readOnly: true}
            - {name: ca, mountPath: /etc/kubernetes/pki/etcd/ca.crt, readOnly: true}
            - {name: cert, mountPath: /etc/kubernetes/pki/etcd/healthcheck-client.crt, readOnly: true}
            - {name: key, mountPath: /etc/kubernetes/pki/etcd/healthcheck-client.key, readOnly: true}
      volumes:
        # The policy, the profile, the trust file and the secrets.
        - {name: config, hostPath: {path: /etc/runner, type: DirectoryOrCreate}}
        # The runs' records, and the plugin store.
        - {name: state, hostPath: {path: /var/lib/runner, type: DirectoryOrCreate}}
        - {name: cache, hostPath: {path: /var/cache/runner, type: DirectoryOrCreate}}
        # The node's member says where etcd is while the Kubernetes API is down. If etcd has another `dataDir`, change that path
        # here and above.
        - {name: manifests, hostPath: {path: /etc/kubernetes/manifests, type: Directory}}
        - {name: data, hostPath: {path: /var/lib/etcd, type: DirectoryOrCreate}}
        # Single files, because their folder also holds the CA's key.
        - {name: ca, hostPath: {path: /etc/kubernetes/pki/etcd/ca.crt, type: File}}
        - {name: cert, hostPath: {path: /etc/kubernetes/pki/etcd/healthcheck-client.crt, type: File}}
        - {name: key, hostPath: {path: /etc/kubernetes/pki/etcd/healthcheck-client.key, type: File}}
