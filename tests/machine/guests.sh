# Boots guests, runs commands in them and cuts their power. Guest N is cp-N at 10.0.0.N.
# Their disks are in the current folder, and $image is the folder that image.sh has filled.

# Only detects a hang: an emulated guest on a busy machine takes minutes for a join.
HANG_SECONDS=900

SSH=(ssh -F none -i "$image/key" -o IdentitiesOnly=yes -o BatchMode=yes -o LogLevel=ERROR
    -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null -o KexAlgorithms=curve25519-sha256)

# With etcd's default timing, idle members use much of an emulated processor, and elect leaders without end
# on a busy machine. systemd gives these variables to every unit, so runner's files stay as they are.
ETCD_TIMING='systemd.setenv=ETCD_HEARTBEAT_INTERVAL=1000 systemd.setenv=ETCD_ELECTION_TIMEOUT=10000'

# The process id of each running guest's qemu.
declare -A qemu=()

say() { echo "[$(date -ud "@$SECONDS" +%T)] $*" >&2; }

fail() {
    say "FAILED: $*"
    exit 1
}

# wait_for WHAT COMMAND...: repeats the command until it succeeds.
wait_for() {
    local what=$1 deadline=$((SECONDS + HANG_SECONDS))
    shift
    until "$@" > waiting.log 2>&1; do
        ((SECONDS < deadline)) || fail "waited $HANG_SECONDS s for $what: $(cat waiting.log)"
        sleep 2
    done
}

create_network() {
    local n
    ip link set lo up
    ip link add br0 type bridge
    ip address add 10.0.0.254/24 dev br0
    ip link set br0 up
    for n in 1 2 3 4; do
        ip tuntap add "tap$n" mode tap
        ip link set "tap$n" master br0 up
    done
}

# on N COMMAND: runs a shell command in the guest. All commands share one login, which is slow.
on() {
    timeout --foreground "$HANG_SECONDS" "${SSH[@]}" -o ConnectTimeout=60 \
        -o ControlMaster=auto -o ControlPersist=yes -o "ControlPath=$1.ssh" "root@10.0.0.$1" "set -e; $2"
}

# run N COMMAND [STATUS]: shows the command and its output, keeps that in the file `output`, and demands the status.
run() {
    local status=0
    say "cp-$1# $2"
    on "$1" "$2" < /dev/null 2>&1 | tee output | sed -u 's/^/    /' >&2 || status=$?
    [[ $status =~ ^(${3:-0})$ ]] || fail "the status is $status, not ${3:-0}"
}

# expect_output PATTERN: demands that the last `run` has printed this.
expect_output() { grep -qE -- "$1" output || fail "the output lacks /$1/"; }

# new_disk N: gives the guest the disk of a new node, on which runner and etcd are installed.
new_disk() { qemu-img create -q -f qcow2 -F qcow2 -b "$PWD/installed.qcow2" "$1.qcow2"; }

power_on() {
    qemu-system-x86_64 -accel tcg -cpu qemu64 -smp 1 -m 1024 -nodefaults -display none -no-reboot \
        -serial "file:$1.console" -kernel "$image/vmlinuz" -initrd "$image/initrd" \
        -append "console=ttyS0 quiet rw mitigations=off no_timer_check systemd.hostname=cp-$1 $ETCD_TIMING" \
        -drive "file=$1.qcow2,if=virtio" -drive file=programs.img,format=raw,if=virtio,readonly=on \
        -device virtio-rng-pci -netdev "tap,id=net,ifname=tap$1,script=no,downscript=no" \
        -device "virtio-net-pci,netdev=net,romfile=,mac=52:54:00:00:00:0$1" < /dev/null &
    qemu[$1]=$!
}

is_reachable() {
    kill -0 "${qemu[$1]}" || return 0
    on "$1" true < /dev/null
}

# boot N...: waits for SSH, not for the end of the boot. Installs the programs if the disk has others.
boot() {
    local n
    say "booting $*"
    for n; do power_on "$n"; done
    for n; do
        wait_for "SSH on cp-$n" is_reachable "$n"
        kill -0 "${qemu[$n]}" || fail "the qemu of cp-$n has ended: $(tail "$n.console")"
        on "$n" "grep -qsx $programs_hash /etc/programs-hash" < /dev/null || install_programs "$n"
    done
}

install_programs() {
    run "$1" "mount -o ro /dev/vdb /mnt; dpkg --install /mnt/runner.deb; install /mnt/etcd /mnt/etcdutl /usr/local/bin/; umount /mnt"
    on "$1" "echo $programs_hash > /etc/programs-hash; sync" < /dev/null
}

# Waits for the end of the guest's qemu, and closes the login.
forget_guest() {
    wait "${qemu[$1]}" 2> /dev/null || true
    unset "qemu[$1]"
    "${SSH[@]}" -o "ControlPath=$1.ssh" -O exit guest 2> /dev/null || true
    rm -f "$1.ssh"
}

# cut_power N...: what the guests have not written to their disks is lost.
cut_power() {
    local n pids=()
    say "cutting the power of $*"
    for n; do pids+=("${qemu[$n]}"); done
    kill -KILL "${pids[@]}"
    for n; do forget_guest "$n"; done 2> /dev/null
}

# destroy N...: the guests lose their power and their disks.
destroy() {
    local n
    cut_power "$@"
    for n; do rm "$n.qcow2"; done
}

has_ended() { ! kill -0 "$1"; }

# shut_down N: an orderly shutdown. qemu ends where the guest would start again.
shut_down() {
    say "shutting down $1"
    on "$1" 'systemd-run --quiet --on-active=1 --timer-property=AccuracySec=1ms systemctl reboot' < /dev/null
    wait_for "cp-$1 to shut down" has_ended "${qemu[$1]}"
    forget_guest "$1"
}

reboot_guest() {
    shut_down "$1"
    boot "$1"
}

# cut_power_at N PATTERN COMMAND: cuts the guest's power when the command prints the pattern.
cut_power_at() {
    say "cp-$1# $3"
    : > output
    on "$1" "$3" < /dev/null > output 2>&1 &
    local login=$!
    until grep -qE "$2" output; do
        kill -0 $login 2> /dev/null || fail "it has ended before /$2/: $(cat output)"
        sleep 0.1
    done
    cut_power "$1"
    wait $login || true
    sed 's/^/    /' output >&2
}

# save_disks FOLDER: copies the running guests' disks, all at one moment.
save_disks() {
    local n
    mkdir "$1.new"
    for n in "${!qemu[@]}"; do on "$n" sync < /dev/null; done
    for n in "${!qemu[@]}"; do kill -STOP "${qemu[$n]}"; done
    for n in "${!qemu[@]}"; do cp "$n.qcow2" "$1.new/"; done
    for n in "${!qemu[@]}"; do kill -CONT "${qemu[$n]}"; done
    mv "$1.new" "$1"
}

# restore_disks FOLDER: boots the guests that `save_disks` has copied.
restore_disks() {
    local disk guests=()
    for disk in "$1"/*.qcow2; do
        cp "$disk" .
        guests+=("$(basename "$disk" .qcow2)")
    done
    ((${#guests[@]} == 0)) || boot "${guests[@]}"
}
