#!/bin/sh
# Lets systemd forget the watcher's unit.
if [ -d /run/systemd/system ]; then
    systemctl daemon-reload || true
fi
