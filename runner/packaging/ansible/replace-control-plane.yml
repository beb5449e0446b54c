---
# Replaces the control-plane nodes of a kubeadm cluster, one at a time. inventory.example.yml explains the variables.
#
# The playbook keeps no state. runner tells what is done, and judges each change.
- name: Check the command line
  hosts: old_nodes:all
  gather_facts: false
  any_errors_fatal: true
  tags: [always]
  tasks:
    - name: Check the version of Ansible
      ansible.builtin.assert:
        that: ansible_version.full is version('2.14', '>=')
        fail_msg: This playbook needs ansible-core 2.14 or later.
        quiet: true
      run_once: true # noqa: run-once[task]

    - name: Check that an old node is selected
      ansible.builtin.assert:
        that: ansible_play_hosts_all | intersect(groups.old_nodes | default([])) | length > 0
        fail_msg: No host of the group old_nodes is selected. With --limit, name the old node of a pair, and not its successor.
        quiet: true
      run_once: true # noqa: run-once[task]

- name: Replace a control-plane node
  hosts: old_nodes
  serial: 1
  any_errors_fatal: true
  become: true
  gather_facts: false
  vars_files: [vars.yml]
  environment:
    KUBECONFIG: /etc/kubernetes/admin.conf
  tasks:
    - name: Find out what is done
      ansible.builtin.import_tasks: tasks/survey.yml
      tags: [always]

    - name: Install runner's package
      ansible.builtin.import_tasks: tasks/install.yml
      when: runner_package is defined and not pair_is_done and not ansible_check_mode
      tags: [install]

    # The answer for a later pair depends on the replacements before it. A run that goes on asks the policy itself.
    - name: Ask the checks and the policy
      ansible.builtin.include_tasks: tasks/ask.yml
      when: pair_is_fresh and (pair_is_next or not ansible_check_mode)

    - name: Replace the node
      ansible.builtin.include_tasks: tasks/replace.yml
      when: not pair_is_done and not ansible_check_mode
