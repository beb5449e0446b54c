#!/bin/sh
# Starts the fence, unless it is masked. Restarts a running watcher after an upgrade, but never starts one: it would promote learners.
if [ -d /run/systemd/system ]; then
    systemctl daemon-reload || true
    systemctl restart runner-fence.service || true
    systemctl try-restart runner-watch.service || true
fi
