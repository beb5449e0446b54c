---
# runner may have been installed only now.
- name: Ask the old node for its member
  ansible.builtin.command:
    argv: ["{{ pair_runner }}", status, --output=json]
  register: pair_old_answer
  check_mode: false
  changed_when: false
  failed_when: false

- name: Stop unless the old node has one member
  ansible.builtin.fail:
    msg: >-
      runner finds no single etcd member on {{ inventory_hostname }}. Check the inventory, and that runner 0.2.0 or later is installed there
      (--tags install installs runner_package). {{ pair_old_answer.stderr or pair_old_answer.msg }}
  when: pair_old_status.localMembers | default([]) | length != 1

- name: Try the replacement on the old node
  ansible.builtin.command:
    argv: >-
      {{ [pair_runner, 'replace', pair_old_name, '--dry-run', '--for-other-node', '--stale-learner=fail',
          '--name', pair_new_name, '--advertise-address', pair_new_address] + pair_flags }}
  register: pair_run
  check_mode: false
  changed_when: false
  failed_when: false

- name: Report the answer
  ansible.builtin.import_tasks: report.yml
