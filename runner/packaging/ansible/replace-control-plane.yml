---
# Replaces the control-plane nodes of a kubeadm cluster, one at a time. inventory.example.yml explains the variables.
#
# The playbook keeps no state. runner tells what is done, and judges each change.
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
