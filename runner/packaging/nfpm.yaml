# The .deb and the .rpm. `cargo xtask dist` puts the other files beside a copy of this one.
# They own nothing below /var or /etc, so that a removal leaves data, state and policies alone.
name: runner
version: ${VERSION}
arch: ${ARCHITECTURE}
section: admin
maintainer: The runner project <${MAINTAINER_ADDRESS}>
license: Apache-2.0
description: |-
  Changes the members of a Kubernetes control plane's etcd safely
  Joins, promotes, replaces and removes members, judged by WebAssembly plugins.
contents:
  - {src: runner, dst: /usr/bin/runner, file_info: {mode: 0755}}
  - {src: runner-watch.service, dst: /usr/lib/systemd/system/runner-watch.service, file_info: &readable {mode: 0644}}
  - {src: runner-fence.service, dst: /usr/lib/systemd/system/runner-fence.service, file_info: *readable}
  - {src: ../runner-fence.service, dst: /usr/lib/systemd/system/multi-user.target.wants/runner-fence.service, type: symlink}
  - {src: man/*.gz, dst: /usr/share/man/man1/, file_info: *readable}
  - {src: completion.bash, dst: /usr/share/bash-completion/completions/runner, file_info: *readable}
  - {src: completion.fish, dst: /usr/share/fish/vendor_completions.d/runner.fish, file_info: *readable}
  - {src: completion.zsh, dst: /usr/share/zsh/vendor-completions/_runner, file_info: *readable, packager: deb}
  - {src: completion.zsh, dst: /usr/share/zsh/site-functions/_runner, file_info: *readable, packager: rpm}
  - {dst: /usr/share/runner, type: dir}
  - {dst: /usr/share/runner/ansible, type: dir}
  - {dst: /usr/share/runner/ansible/tasks, type: dir}
  - {src: ansible/*.yml, dst: /usr/share/runner/ansible/, file_info: *readable}
  - {src: ansible/tasks/*.yml, dst: /usr/share/runner/ansible/tasks/, file_info: *readable}
  - {dst: /usr/share/doc/runner, type: dir}
  - {src: LICENSE, dst: /usr/share/doc/runner/copyright, file_info: *readable}
  - {src: changelog.gz, dst: /usr/share/doc/runner/changelog.gz, file_info: *readable}
  - {src: NOTICES, dst: /usr/share/doc/runner/NOTICES, file_info: *readable}
scripts:
  postinstall: after-install.sh
  preremove: before-removal.sh
  postremove: after-removal.sh
