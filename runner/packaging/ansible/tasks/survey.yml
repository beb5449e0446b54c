---
- name: Check the pairs
  ansible.builtin.assert:
    that:
      - pair_successors | difference(groups.all) | length == 0
      - pair_successors | difference(groups.old_nodes) | unique | length == groups.old_nodes | length
    fail_msg: Give each host of old_nodes a `successor` of its own, which is a host of the inventory outside of that group.
    quiet: true

- name: Check the load balancer's tasks
  ansible.builtin.assert:
    that:
      - runner_load_balancer_tasks is string
      - runner_load_balancer_tasks == '' or pair_load_balancer_tasks is file
    fail_msg: Set runner_load_balancer_tasks to a file of tasks, or to '' if the load balancer finds the nodes by itself.
    quiet: true

- name: Check the tasks that prepare a successor
  ansible.builtin.assert:
    that: pair_prepare_tasks is file
    fail_msg: "runner_prepare_tasks: there is no file {{ pair_prepare_tasks }}."
    quiet: true
  when: runner_prepare_tasks is defined

- name: Check the further arguments of the join
  ansible.builtin.assert:
    that: runner_join_arguments | type_debug is search('list|List|Sequence')
    fail_msg: runner_join_arguments must be a list, such as [--node-timeout=10m].
    quiet: true
  when: runner_join_arguments is defined

- name: Check that the labels are dictionaries
  ansible.builtin.assert:
    that:
      - runner_labels | default({}) is mapping
      - hostvars[successor].runner_node_labels | default({}) is mapping
    fail_msg: >-
      runner_labels and runner_node_labels must be dictionaries. On the command line, write -e '{"runner_labels": {"ticket": "CHG1"}}'.
    quiet: true

# YAML has already turned 0012345 into 5349, and 1.30 into 1.3.
- name: Check that the labels and the name are text
  ansible.builtin.assert:
    that:
      - pair_label_maps | map('dict2items') | flatten | map(attribute='value') | reject('string') | list | length == 0
      - hostvars[successor].runner_node_name | default('') is string
    fail_msg: >-
      A label or runner_node_name has no value, or a value that YAML reads as a number or a boolean. Put each value in quotes.
    quiet: true

- name: Read the successor's name and address
  ansible.builtin.setup:
    gather_subset: ["!all", "!min", platform, network, env]
  delegate_to: "{{ successor }}"
  delegate_facts: true

# The machine of a finished pair may be gone.
- name: Read the cluster from the old node
  ansible.builtin.command:
    argv: ["{{ pair_runner }}", status, --output=json]
  register: pair_old_answer
  ignore_unreachable: true
  any_errors_fatal: false
  check_mode: false
  changed_when: false
  failed_when: false

- name: Read the old node's PATH
  ansible.builtin.setup:
    gather_subset: ["!all", "!min", env]
  when: not pair_old_is_off

- name: Read the cluster from the successor
  ansible.builtin.command:
    argv: ["{{ pair_runner }}", status, --output=json]
  register: pair_new_answer
  delegate_to: "{{ successor }}"
  check_mode: false
  changed_when: false
  failed_when: false

- name: Stop if the two nodes answer for different clusters
  ansible.builtin.fail:
    msg: "{{ successor }} belongs to another cluster than {{ inventory_hostname }}. Check the inventory."
  when: "[pair_old_status, pair_new_status] | map(attribute='clusterId', default='') | select | unique | list | length > 1"

- name: Stop if the old node does not answer, and its successor has no vote
  ansible.builtin.fail:
    msg: >-
      Ansible cannot reach {{ inventory_hostname }}: {{ pair_old_answer.msg }}
      If that machine is permanently down, follow the guide "Replace a dead node", and then take it out of old_nodes.
  when: pair_old_is_off and pair_new_name not in pair_voters

- name: Find the member that the successor has replaced
  ansible.builtin.command:
    argv: ["{{ pair_runner }}", history, --output=json]
  register: pair_history
  delegate_to: "{{ successor }}"
  when: pair_new_name in pair_voters
  check_mode: false
  changed_when: false

# The inventory's name may be an alias, so its absence from the voters proves nothing.
- name: Stop if nothing names the old node's member
  ansible.builtin.fail:
    msg: >-
      {{ successor }} already votes, but neither the cluster's history nor runner on {{ inventory_hostname }} names the member that it replaces.
      If this pair is finished, take {{ inventory_hostname }} out of old_nodes.
  when: pair_new_name in pair_voters and not pair_predecessors and not pair_waiting and not pair_old_status.localMembers | default([])

- name: List the control plane's Nodes
  ansible.builtin.command: kubectl get nodes --selector=node-role.kubernetes.io/control-plane --output=jsonpath={.items[*].metadata.name}
  environment: "{{ pair_new_environment }}"
  register: pair_nodes_answer
  delegate_to: "{{ successor }}"
  when: pair_is_replaced
  check_mode: false
  changed_when: false

- name: Note whether this pair needs work
  ansible.builtin.set_fact:
    pair_is_pending: "{{ not pair_is_done }}"

- name: Show the plan
  ansible.builtin.debug:
    msg: >-
      Replace {{ pair_old_name }} with {{ pair_new_name }} at {{ pair_new_address }}:
      {{ 'done' if pair_is_done else 'to do' if pair_is_fresh else 'begun' }}
  changed_when: ansible_check_mode and not pair_is_done
