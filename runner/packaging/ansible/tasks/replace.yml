---
- name: Undo what an interrupted run has done to kube-vip
  ansible.builtin.import_tasks: restore-vip.yml

- name: Run your tasks that prepare the successor
  ansible.builtin.include_tasks: "{{ pair_prepare_tasks }}"
  vars:
    node: "{{ successor }}"
    old_node: "{{ inventory_hostname }}"
  when: runner_prepare_tasks is defined and not pair_is_replaced and not pair_old_is_off

- name: Run the handlers that those tasks have notified
  ansible.builtin.meta: flush_handlers

- name: Join the successor
  block:
    - name: Configure the join
      ansible.builtin.import_tasks: configure.yml

    - name: Prepare and check the successor
      ansible.builtin.command:
        argv: "{{ pair_join_command + ['--prepare-only'] }}"
      environment: "{{ pair_new_environment }}"
      register: pair_run
      delegate_to: "{{ successor }}"
      changed_when: true
      failed_when: false

    - name: Report the checks
      ansible.builtin.import_tasks: report.yml

    - name: Save the database on the old node
      ansible.builtin.command:
        argv:
          - "{{ pair_runner }}"
          - snapshot
          - "{{ runner_snapshot_folder | default('/var/lib') }}/etcd-before-{{ now(utc=true, fmt='%Y%m%dT%H%M%SZ') }}.db"
      when: pair_is_fresh
      changed_when: true

    - name: Exchange the two members
      ansible.builtin.import_tasks: exchange.yml
  always:
    - name: Delete the JoinConfiguration
      ansible.builtin.file:
        path: "{{ pair_config_file }}"
        state: absent
      delegate_to: "{{ successor }}"

    # The token expires by itself if this fails.
    - name: Delete the token
      ansible.builtin.command: kubeadm token delete {{ pair_secrets.stdout | regex_search('(?<=--token )[a-z0-9]{6}') }}
      environment: "{{ pair_admin_environment }}"
      delegate_to: "{{ pair_admin_host }}"
      when: pair_secrets.rc | default(1) == 0
      changed_when: true
      failed_when: false

# One task, so that no option of Ansible can run the reset without runner's consent.
- name: Stop the old node's etcd for good, and reset the node
  ansible.builtin.shell: >-
    {{ pair_runner | quote }} leave --after-removal
    && kubeadm reset --force --skip-phases=remove-etcd-member {{ runner_reset_arguments | default('') }}
  environment: "{{ pair_old_environment }}"
  when: not pair_old_is_off
  changed_when: true

- name: Warn of an old node that was not reset
  ansible.builtin.debug:
    msg: >-
      {{ inventory_hostname }} does not answer, so it was not reset. Its member has left the cluster.
      If that machine comes back, run this playbook again, which resets it.
  when: pair_old_is_off

- name: Delete the old Node
  ansible.builtin.command: kubectl delete node {{ pair_old_name | quote }} --ignore-not-found
  environment: "{{ pair_new_environment }}"
  register: pair_deletion
  delegate_to: "{{ successor }}"
  until: pair_deletion.rc == 0
  retries: 10
  delay: 3
  changed_when: true

# Exit status 4 means warnings, such as a certificate that an old node has not renewed.
- name: Check the cluster
  ansible.builtin.command:
    argv: ["{{ pair_runner }}", status, --check, --output=json]
  register: pair_health
  delegate_to: "{{ successor }}"
  changed_when: false
  failed_when: false

- name: Show the cluster's health
  vars:
    pair_status: "{{ pair_health.stdout | default('{}', true) | from_json }}"
  ansible.builtin.debug:
    msg: >-
      {{ [pair_status.error | default(pair_status.healthyVoters | default(0) ~ ' healthy voters')]
         + pair_status.problems | default([]) | rejectattr('severity', '==', 'info') | map(attribute='message') | list }}
  failed_when: pair_health.rc not in [0, 4] or pair_status.healthyVoters != pair_status.voters
