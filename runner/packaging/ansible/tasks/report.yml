---
# Shows how the command in pair_run has ended, and fails with that command.
- name: Show runner's answer
  vars:
    pair_events: "{{ pair_run.stdout_lines | default([]) | select('match', '[{].*[}]$') | map('from_json') | selectattr('kind', 'defined') | list }}"
    pair_findings: "{{ pair_events | selectattr('kind', '==', 'finding') | rejectattr('severity', '==', 'info') | list }}"
    pair_end: "{{ (pair_events | selectattr('kind', '==', 'run-finished') | selectattr('exitStatus', '==', pair_run.rc) | list)[-1:] }}"
    pair_text: |
      {% for finding in pair_findings %}
      {{ finding.severity }}: {{ finding.message }} [{{ finding.code }}]
      {% if finding.remedy and pair_run.rc == 0 %}
      hint: {{ finding.remedy }}
      {% endif %}
      {% endfor %}
      {% if pair_run.rc != 0 %}
      {{ pair_run.stderr or ('' if pair_end else pair_run.msg ~ ' Is runner installed? --tags install installs runner_package.') }}
      {% else %}
      {{ pair_run.stderr_lines | select('search', 'not checked:') | join('; ') }}
      {% endif %}
      {% for end in pair_end %}
      {{ end.outcome }}: {{ end.message }}
      {% for hint in end.hints if pair_run.rc != 0 %}
      hint: {{ hint }}
      {% endfor %}
      {% endfor %}
      {% if pair_run.rc != 0 %}
      Fix the cause. Then run the playbook again, which repeats `runner kubeadm-join` for you. Labels belong in runner_labels,
      and further flags in runner_join_arguments.
      {% endif %}
  ansible.builtin.debug:
    msg: "{{ (pair_text or '').splitlines() | select | unique | list }}"
  failed_when: pair_run.rc != 0
