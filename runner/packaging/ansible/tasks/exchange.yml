---
- name: Join the successor, and prove its node
  ansible.builtin.command:
    argv: "{{ pair_join_command + ['--pause-before-removal'] }}"
  environment: "{{ pair_new_environment }}"
  register: pair_run
  delegate_to: "{{ successor }}"
  changed_when: true
  failed_when: false

- name: Report the join
  ansible.builtin.import_tasks: report.yml

- name: Add the successor to the load balancer
  ansible.builtin.include_tasks: balance.yml
  vars:
    node: "{{ successor }}"
    node_state: present

- name: Take the old node out of service
  block:
    - name: Take the old node out of the load balancer
      ansible.builtin.include_tasks: balance.yml
      vars:
        node: "{{ inventory_hostname }}"
        node_state: absent

    - name: Drain the old node
      ansible.builtin.command: kubectl drain {{ pair_old_name | quote }} --ignore-daemonsets --timeout=10m {{ runner_drain_arguments | default('') }}
      environment: "{{ pair_new_environment }}"
      delegate_to: "{{ successor }}"
      when: not pair_is_replaced and not pair_old_is_off
      changed_when: true

    # A drain leaves static pods running, and kube-vip would hold the address for a whole lease after its API server has stopped.
    - name: Stop the old node's kube-vip
      ansible.builtin.command: mv {{ pair_vip_manifest }} {{ pair_vip_aside }}
      args:
        removes: "{{ pair_vip_manifest }}"
      register: pair_vip
      when: not pair_is_replaced and not pair_old_is_off

    # A handler would run only after the old member has left.
    - name: Wait until another node has the address # noqa: no-handler
      ansible.builtin.command: >-
        kubectl get pod kube-vip-{{ pair_old_name | quote }} --namespace=kube-system --ignore-not-found --output=name --request-timeout=5s
      environment: "{{ pair_new_environment }}"
      register: pair_vip_pod
      delegate_to: "{{ successor }}"
      when: pair_vip.changed
      until: pair_vip_pod.rc == 0 and pair_vip_pod.stdout == ''
      retries: 30
      delay: 2
      changed_when: false

    - name: Remove the old member
      ansible.builtin.command:
        argv: "{{ pair_join_command }}"
      environment: "{{ pair_new_environment }}"
      register: pair_run
      delegate_to: "{{ successor }}"
      changed_when: true
      failed_when: false

    - name: Report the removal
      ansible.builtin.import_tasks: report.yml
  rescue:
    - name: Read the cluster again
      ansible.builtin.command:
        argv: ["{{ pair_runner }}", status, --output=json]
      register: pair_last_answer
      delegate_to: "{{ successor }}"
      changed_when: false
      failed_when: false

    - name: Put the old node back to work if its member is still healthy
      vars:
        pair_last_status: "{{ pair_last_answer.stdout | default('{}', true) | from_json }}"
      when: pair_old_name in pair_last_status.members | default([]) | selectattr('healthy') | map(attribute='name')
      block:
        - name: Start the old node's kube-vip again
          ansible.builtin.import_tasks: restore-vip.yml

        - name: Put the old node back into the load balancer
          ansible.builtin.include_tasks: balance.yml
          vars:
            node: "{{ inventory_hostname }}"
            node_state: present

        - name: Uncordon the old node
          ansible.builtin.command: kubectl uncordon {{ pair_old_name | quote }}
          environment: "{{ pair_new_environment }}"
          delegate_to: "{{ successor }}"
          changed_when: true

    - name: Stop with the cause
      ansible.builtin.fail:
        msg: "{{ ansible_failed_result.stderr_lines | default(ansible_failed_result.msg | default('See the error above.'), true) }}"
