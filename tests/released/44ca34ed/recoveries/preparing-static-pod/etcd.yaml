# Written by runner for the etcd member new (member d22ed473801a9f37 of cluster 954e01b64789c4c3); removed when its join is undone.
apiVersion: v1
kind: Pod
metadata:
  annotations:
    kubeadm.kubernetes.io/etcd.advertise-client-urls: https://127.0.0.1:28590
    runner.dev/member: d22ed473801a9f37
  labels:
    component: etcd
    tier: control-plane
  name: etcd
  namespace: kube-system
spec:
  containers:
  - command:
    - etcd
    - --advertise-client-urls=https://127.0.0.1:28590
    - --cert-file=/tmp/runner-test-ArkUV2/new/pki/etcd/server.crt
    - --client-cert-auth=true
    - --data-dir=/tmp/runner-test-ArkUV2/new/data
    - --feature-gates=InitialCorruptCheck=true
    - --initial-advertise-peer-urls=https://127.0.0.1:18636
    - --initial-cluster=m1=https://127.0.0.1:25150,new=https://127.0.0.1:18636
    - --initial-cluster-state=existing
    - --key-file=/tmp/runner-test-ArkUV2/new/pki/etcd/server.key
    - --listen-client-urls=https://127.0.0.1:28590
    - --listen-metrics-urls=http://127.0.0.1:29419
    - --listen-peer-urls=https://127.0.0.1:18636
    - --name=new
    - --peer-cert-file=/tmp/runner-test-ArkUV2/new/pki/etcd/peer.crt
    - --peer-client-cert-auth=true
    - --peer-key-file=/tmp/runner-test-ArkUV2/new/pki/etcd/peer.key
    - --peer-trusted-ca-file=/tmp/runner-test-ArkUV2/new/pki/etcd/ca.crt
    - --snapshot-count=10000
    - --trusted-ca-file=/tmp/runner-test-ArkUV2/new/pki/etcd/ca.crt
    - --watch-progress-notify-interval=5s
    image: registry.example/etcd:3.6.18-0
    imagePullPolicy: IfNotPresent
    livenessProbe:
      failureThreshold: 8
      httpGet:
        host: 127.0.0.1
        path: /livez
        port: probe-port
        scheme: HTTP
      initialDelaySeconds: 10
      periodSeconds: 10
      timeoutSeconds: 15
    name: etcd
    ports:
    - containerPort: 29419
      name: probe-port
      protocol: TCP
    readinessProbe:
      failureThreshold: 3
      httpGet:
        host: 127.0.0.1
        path: /readyz
        port: probe-port
        scheme: HTTP
      periodSeconds: 1
      timeoutSeconds: 15
    resources:
      requests:
        cpu: 100m
        memory: 100Mi
    startupProbe:
      failureThreshold: 24
      httpGet:
        host: 127.0.0.1
        path: /livez
        port: probe-port
        scheme: HTTP
      initialDelaySeconds: 10
      periodSeconds: 10
      timeoutSeconds: 15
    volumeMounts:
    - mountPath: /tmp/runner-test-ArkUV2/new/data
      name: etcd-data
    - mountPath: /tmp/runner-test-ArkUV2/new/pki/etcd
      name: etcd-certs
  hostNetwork: true
  priority: 2000001000
  priorityClassName: system-node-critical
  securityContext:
    seccompProfile:
      type: RuntimeDefault
  volumes:
  - hostPath:
      path: /tmp/runner-test-ArkUV2/new/pki/etcd
      type: DirectoryOrCreate
    name: etcd-certs
  - hostPath:
      path: /tmp/runner-test-ArkUV2/new/data
      type: DirectoryOrCreate
    name: etcd-data
status: {}
