---
# A task whose output has a secret hides its errors, too. So the next task shows those.
- name: Upload the certificates, and create a token
  # With the plain path of admin.conf, kubeadm 1.37 asks the address of the node's default route (kubeadm#3313).
  ansible.builtin.shell: >-
    kubeadm init phase upload-certs --upload-certs --kubeconfig /etc/kubernetes/./admin.conf
    && kubeadm token create --ttl=2h --print-join-command
  environment: "{{ pair_admin_environment }}"
  register: pair_secrets
  delegate_to: "{{ pair_admin_host }}"
  no_log: true
  changed_when: true
  failed_when: false

- name: Stop if kubeadm has failed
  ansible.builtin.fail:
    msg: "{{ pair_secrets.stderr_lines }}"
  when: pair_secrets.rc != 0

- name: Ask the successor's kubeadm for the version of its documents
  ansible.builtin.shell: text=$(kubeadm config print join-defaults) && printf '%.80s' "$text"
  environment: "{{ pair_new_environment }}"
  register: pair_defaults
  delegate_to: "{{ successor }}"
  changed_when: false

- name: Write the successor's JoinConfiguration
  vars:
    pair_version: "{{ pair_defaults.stdout | regex_search('kubeadm.k8s.io/[a-z0-9]+') }}"
    pair_line: "{{ pair_secrets.stdout_lines[-1].split() }}"
    pair_kubelet: "{{ {'node-labels': pair_node_labels | join(',')} if pair_node_labels else {} }}"
    pair_config:
      apiVersion: "{{ pair_version }}"
      kind: JoinConfiguration
      nodeRegistration:
        name: "{{ pair_new_name }}"
        kubeletExtraArgs: "{{ pair_kubelet if pair_version.endswith('v1beta3') else pair_kubelet | dict2items(key_name='name') }}"
      discovery:
        bootstrapToken:
          apiServerEndpoint: "{{ pair_line[2] }}"
          token: "{{ pair_secrets.stdout | regex_search('(?<=--token )[a-z0-9.]+') }}"
          caCertHashes: "{{ pair_line | select('match', 'sha256:') | list }}"
      controlPlane:
        certificateKey: "{{ pair_secrets.stdout_lines | select('match', '[0-9a-f]{64}$') | last }}"
        localAPIEndpoint:
          advertiseAddress: "{{ pair_new_address }}"
  ansible.builtin.copy:
    content: "{{ pair_given_config | combine(pair_config, recursive=true, list_merge='append') | to_nice_json }}\n"
    dest: "{{ pair_config_file }}"
    mode: "0600"
  delegate_to: "{{ successor }}"
  no_log: true
  diff: false
