# `runner watch` for a kubeadm cluster whose etcd runs on the control-plane nodes. Set `image` and the arguments, then
# `kubectl apply -f watch.yaml`.
#
# The pods get their node's client certificate for etcd. It allows to read and write all data, every Secret included:
# whoever can change this Deployment or its image, or run a command in its pods, is root of the cluster.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: runner-watch
  namespace: kube-system
---
# Finding etcd by its pods. Not needed with --endpoints.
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
kind: Deployment
metadata:
  name: runner-watch
  namespace: kube-system
spec:
  # The node that is lost may be a watcher's. The probes' port keeps the two on different nodes, so with a single
  # control-plane node the second stays Pending.
  replicas: 2
  # An update needs no further node, and does not wait for a pod on a node that is lost.
  strategy:
    rollingUpdate: {maxSurge: 0, maxUnavailable: 100%}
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
          env:
            - {name: RUNNER_STATE_DIR, value: /var/lib/runner/state}
            - {name: RUNNER_CACHE_DIR, value: /var/lib/runner/cache}
            # For signed policies: the node's own store, its trust file, and the key and the secrets beside that file.
            - {name: RUNNER_PLUGIN_DIR, value: /host/plugins}
            - {name: RUNNER_TRUST, value: /host/etc/runner/trust.toml}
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
          volumeMounts:
            - {name: state, mountPath: /var/lib/runner}
            - {name: plugins, mountPath: /host/plugins}
            - {name: trust, mountPath: /host/etc/runner, readOnly: true}
            - {name: ca, mountPath: /etc/kubernetes/pki/etcd/ca.crt, readOnly: true}
            - {name: cert, mountPath: /etc/kubernetes/pki/etcd/healthcheck-client.crt, readOnly: true}
            - {name: key, mountPath: /etc/kubernetes/pki/etcd/healthcheck-client.key, readOnly: true}
      volumes:
        - {name: state, emptyDir: {}}
        # The store outlasts the pod, so a watcher that restarts needs no registry.
        - {name: plugins, hostPath: {path: /var/lib/runner/plugins, type: DirectoryOrCreate}}
        - {name: trust, hostPath: {path: /etc/runner, type: DirectoryOrCreate}}
        # Single files, because their folder also holds the CA's key.
        - {name: ca, hostPath: {path: /etc/kubernetes/pki/etcd/ca.crt, type: File}}
        - {name: cert, hostPath: {path: /etc/kubernetes/pki/etcd/healthcheck-client.crt, type: File}}
        - {name: key, hostPath: {path: /etc/kubernetes/pki/etcd/healthcheck-client.key, type: File}}
