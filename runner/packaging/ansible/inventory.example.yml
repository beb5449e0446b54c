---
old_nodes:
  hosts:
    cp-1: {successor: cp-4}
    cp-2: {successor: cp-5}
    cp-3: {successor: cp-6}
  vars:
    # Your tasks, beside this file. They get `node`, a host of this inventory, and `node_state`, which is present or absent.
    runner_load_balancer_tasks: load-balancer.yml
    # The labels of each change, for the policy and the history. Put each value in quotes.
    runner_labels: {}

    # Your tasks that give `node` the files and static pods of `old_node`, such as an encryption configuration or kube-vip.
    # runner_prepare_tasks: prepare.yml
    # runner_join_arguments: [--node-timeout=10m]
    # runner_package: runner.deb
    # runner_program: /usr/local/bin/runner
    # runner_snapshot_folder: /var/backups
    # runner_drain_arguments: --delete-emptydir-data
    # runner_reset_arguments: --cri-socket=unix:///run/containerd/containerd.sock

# A new node may have these variables:
#   runner_node_name: cp-4.example.org
#   runner_address: 10.0.0.4
#   runner_node_labels: {topology.kubernetes.io/zone: eu-west-1a}
#   runner_join_configuration: {patches: {directory: /etc/kubernetes/patches}}
new_nodes:
  hosts:
    cp-4:
    cp-5:
    cp-6:
