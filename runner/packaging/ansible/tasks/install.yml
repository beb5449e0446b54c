---
- name: Copy the package
  ansible.builtin.copy:
    src: "{{ [inventory_dir | default('.', true), runner_package] | path_join }}"
    dest: /var/cache/{{ runner_package | basename }}
    mode: "0644"
  delegate_to: "{{ item }}"
  loop: "{{ [successor] if pair_old_is_off else [inventory_hostname, successor] }}"

# Ansible's modules for packages would install their Python bindings, too.
- name: Install the package
  ansible.builtin.shell: |
    set -e
    export LC_ALL=C
    package={{ ('/var/cache/' ~ runner_package | basename) | quote }}
    case $package in
    *.rpm)
      rpm --query --quiet "$(rpm --query --package "$package")" && exit
      rpm --upgrade "$package" ;;
    *)
      [ "$(dpkg-query --show --showformat='${db:Status-Status} ${Version}' runner)" = "installed $(dpkg-deb --field "$package" Version)" ] && exit
      dpkg --install --refuse-downgrade "$package" ;;
    esac
    echo installed
  register: pair_installation
  delegate_to: "{{ item }}"
  loop: "{{ [successor] if pair_old_is_off else [inventory_hostname, successor] }}"
  # Unattended upgrades hold dpkg's lock for minutes after a new machine's first boot.
  until: pair_installation.rc | default(0) == 0 or 'lock' not in pair_installation.stderr
  retries: 60
  delay: 5
  changed_when: "'installed' in pair_installation.stdout_lines"
