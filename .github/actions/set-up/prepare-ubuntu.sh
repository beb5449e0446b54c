#!/usr/bin/env bash
# Gives a hosted Ubuntu runner what the tests need besides the compilers. It runs as root.
set -euo pipefail

# The set-up unpacks Debian's packages. The first package has Debian's keys, and the second names its mirror.
apt-get update
apt-get install --yes --no-install-recommends debian-archive-keyring python-apt-common iproute2 python3-venv "$@"

# The tests make networks in user namespaces, which Ubuntu's AppArmor denies by default.
if [ -e /proc/sys/kernel/apparmor_restrict_unprivileged_userns ]; then
    sysctl --write kernel.apparmor_restrict_unprivileged_userns=0
fi
