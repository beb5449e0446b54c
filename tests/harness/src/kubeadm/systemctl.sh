#!/bin/sh
# A stand-in for systemctl beside the stand-in for kubeadm. It only notes a restart of the kubelet.
[ "$*" = 'restart kubelet' ] || exit 1
echo "$*" >>"$(dirname "$0")/../ran"
