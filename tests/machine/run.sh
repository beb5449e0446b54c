#!/bin/bash
# Runs stages in the current folder, which has `programs` (runner.deb, etcd, etcdutl) and the disks that earlier stages have saved.
# Usage: run.sh IMAGE_FOLDER PREVIOUS_STAGE STAGE... The previous stage may be empty.
# `cargo xtask machine` runs it with a network and processes of its own, so that nothing outlives it.
set -euo pipefail
shopt -s nullglob
image=$1
previous=$2
shift 2

scripts=$(dirname "$0")
. "$scripts/guests.sh"
. "$scripts/cluster.sh"
. "$scripts/stages.sh"
. "$scripts/foreign.sh"

save_journals() {
    local n
    for n in "${!qemu[@]}"; do
        HANG_SECONDS=120 on "$n" 'journalctl --no-pager' < /dev/null > "$n.journal" 2>&1 || true
    done
    say "the guests' journals and consoles are in $PWD; to go on: cargo xtask machine --from $stage"
}

rm -f [1-4].{qcow2,ssh,console,journal} programs.img
for stage; do rm -rf "after-$stage" "after-$stage.new"; done
programs_hash=$(cat programs/* | sha256sum | cut -d ' ' -f 1)
mkfs.ext4 -q -O ^has_journal -d programs programs.img 2G > /dev/null
create_network

stage=$1
trap '(($? == 0)) || save_journals' EXIT
: > keys
if [[ $previous ]]; then
    cp "after-$previous.keys" keys
    restore_disks "after-$previous"
fi

for stage; do
    began=$SECONDS
    say "== $stage"
    "stage_$stage"
    cp keys "after-$stage.keys"
    save_disks "after-$stage"
    say "== $stage: passed in $((SECONDS - began)) s"
done
