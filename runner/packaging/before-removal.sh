#!/bin/sh
# Stops the watcher and the fence, but not for an upgrade: dpkg says "remove", and rpm that 0 versions are left.
if [ -d /run/systemd/system ] && { [ "$1" = remove ] || [ "$1" = 0 ]; }; then
    systemctl disable --now runner-watch.service || true
    systemctl stop runner-fence.service || true
fi
