#!/bin/sh
# Restarts a running watcher after an upgrade. Never starts one: it would promote learners.
if [ -d /run/systemd/system ]; then
    systemctl daemon-reload || true
    systemctl try-restart runner-watch.service || true
fi
