#!/bin/sh
# Lets systemd forget the package's units.
if [ -d /run/systemd/system ]; then
    systemctl daemon-reload || true
fi
