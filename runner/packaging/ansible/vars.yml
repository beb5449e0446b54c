---
# What the tasks derive from the inventory and from the answers of the two nodes. Set none of these.
pair_runner: "{{ runner_program | default('runner') }}"
pair_successors: "{{ groups.old_nodes | map('extract', hostvars) | map(attribute='successor', default='') | list }}"

# The inventory never chooses the member that leaves. Once the old node is cleaned, only the history knows that member.
pair_old_name: "{{ (pair_old_status.localMembers | default([]) + pair_waiting + pair_predecessors[-1:] + [inventory_hostname]) | first }}"
pair_waiting: "{{ pair_new_status.unfinishedRuns | default([]) | selectattr('replaces', 'defined') | map(attribute='replaces.name') | list }}"
pair_entries: "{{ (pair_history.stdout | default('{}') | from_json).entries | default([]) | selectattr('member', '==', pair_new_name) | list }}"
pair_removed_ids: "{{ pair_entries | map(attribute='requests') | flatten | selectattr('role', '==', 'absent') | map(attribute='id') | list }}"
pair_predecessors: >-
  {{ pair_entries | map(attribute='membersBefore') | flatten | selectattr('id', 'in', pair_removed_ids) | map(attribute='name') | list }}
pair_new_name: "{{ hostvars[successor].runner_node_name | default(hostvars[successor].ansible_facts.nodename) | lower }}"
pair_new_address: >-
  {{ hostvars[successor].runner_address
     | default(hostvars[successor].ansible_facts.default_ipv4.address)
     | default(hostvars[successor].ansible_facts.default_ipv6.address)
     | mandatory(successor ~ ' has no default route: set its runner_address') }}

# A node without a cluster has no members.
pair_old_status: "{{ pair_old_answer.stdout | default('{}', true) | from_json }}"
pair_new_status: "{{ pair_new_answer.stdout | default('{}', true) | from_json }}"
pair_voters: "{{ pair_new_status.members | default([]) | rejectattr('learner') | map(attribute='name') | list }}"
pair_nodes: "{{ (pair_nodes_answer.stdout | default('')).split() }}"

pair_old_is_off: "{{ pair_old_answer is unreachable }}"
pair_is_unfinished: "{{ pair_new_status.unfinishedRuns | default([]) | length > 0 }}"
pair_is_replaced: "{{ pair_new_name in pair_voters and pair_old_name not in pair_voters }}"
pair_is_fresh: "{{ not pair_is_replaced and not pair_is_unfinished }}"
pair_is_done: >-
  {{ pair_is_replaced and not pair_is_unfinished and 'members' not in pair_old_status
     and pair_new_name in pair_nodes and pair_old_name not in pair_nodes }}
pair_is_next: >-
  {{ ansible_play_hosts_all | map('extract', hostvars) | map(attribute='pair_is_pending', default=false) | select | list | length == 1 }}

# The node of the pair that has the cluster's certificates throughout this run.
pair_admin_host: "{{ successor if pair_is_replaced or pair_old_is_off else inventory_hostname }}"
pair_load_balancer_tasks: "{{ [inventory_dir | default('.', true), runner_load_balancer_tasks] | path_join }}"
pair_prepare_tasks: "{{ [inventory_dir | default('.', true), runner_prepare_tasks] | path_join }}"

# sudo's secure_path on RHEL lacks the directories to which kubeadm's binaries are often installed.
pair_more_path: /usr/local/sbin:/usr/local/bin
pair_old_environment: {PATH: "{{ ansible_facts.env.PATH }}:{{ pair_more_path }}"}
pair_new_environment: {PATH: "{{ hostvars[successor].ansible_facts.env.PATH }}:{{ pair_more_path }}"}
pair_admin_environment: "{{ pair_new_environment if pair_admin_host == successor else pair_old_environment }}"

pair_label_maps: ["{{ runner_labels | default({}) }}", "{{ hostvars[successor].runner_node_labels | default({}) }}"]
pair_node_labels: "{{ (hostvars[successor].runner_node_labels | default({})).items() | map('join', '=') | list }}"
pair_run_labels: "{{ (runner_labels | default({})).items() | map('join', '=') | list }}"
pair_flags: "{{ ['--output=json'] + ['--label='] | product(pair_run_labels + pair_node_labels) | map('join') | list }}"

pair_vip_manifest: /etc/kubernetes/manifests/kube-vip.yaml
pair_vip_aside: /etc/kubernetes/kube-vip.yaml.stopped

pair_config_file: /run/runner-join.json
pair_join_command: >-
  {{ [pair_runner, 'kubeadm-join', '--config', pair_config_file, '--replace', pair_old_name, '--yes']
     + (['--ignore-missing-flags'] if runner_allow_missing_flags | default(false) | bool else [])
     + pair_flags + runner_join_arguments | default([]) }}
pair_given_config: "{{ hostvars[successor].runner_join_configuration | default({}) }}"
