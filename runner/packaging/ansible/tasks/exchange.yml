---
- name: Drain the old node, and give its vote to the successor
  block:
    - name: Take the old node out of the load balancer
      ansible.builtin.include_tasks: "{{ pair_load_balancer_tasks }}"
      vars:
        node: "{{ inventory_hostname }}"
        node_state: absent
      when: runner_load_balancer_tasks != ''

    - name: Drain the old node
      ansible.builtin.command: kubectl drain {{ pair_old_name | quote }} --ignore-daemonsets --timeout=10m {{ runner_drain_arguments | default('') }}
      when: not pair_is_replaced
      changed_when: true

    - name: Join the successor in the old node's place
      ansible.builtin.command:
        argv: "{{ pair_join_command }}"
      register: pair_run
      delegate_to: "{{ successor }}"
      changed_when: true
      failed_when: false

    - name: Report the join
      ansible.builtin.import_tasks: report.yml
  rescue:
    - name: Read the cluster again
      ansible.builtin.command:
        argv: ["{{ pair_runner }}", status, --output=json]
      register: pair_last_answer
      changed_when: false
      failed_when: false

    - name: Put the old node back to work if its member is still healthy
      vars:
        pair_last_status: "{{ pair_last_answer.stdout | default('{}', true) | from_json }}"
      when: pair_old_name in pair_last_status.members | default([]) | selectattr('healthy') | map(attribute='name')
      block:
        - name: Put the old node back into the load balancer
          ansible.builtin.include_tasks: "{{ pair_load_balancer_tasks }}"
          vars:
            node: "{{ inventory_hostname }}"
            node_state: present
          when: runner_load_balancer_tasks != ''

        - name: Uncordon the old node
          ansible.builtin.command: kubectl uncordon {{ pair_old_name | quote }}
          changed_when: true

    - name: Stop with the cause
      ansible.builtin.fail:
        msg: "{{ ansible_failed_result.stderr_lines | default(ansible_failed_result.msg | default('See the error above.'), true) }}"
