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

- name: Check the labels
  ansible.builtin.assert:
    that: none not in (runner_labels | default({}) | combine(hostvars[successor].runner_node_labels | default({}))).values()
    fail_msg: A label in runner_labels or runner_node_labels has no value.
    quiet: true

- name: Read the successor's name and address
  ansible.builtin.setup:
    gather_subset: ["!all", "!min", platform, network]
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
  when: pair_new_name in pair_voters and not pair_predecessors and not pair_old_status.localMembers | default([])

- name: List the control plane's Nodes
  ansible.builtin.command: kubectl get nodes --selector=node-role.kubernetes.io/control-plane --output=jsonpath={.items[*].metadata.name}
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
