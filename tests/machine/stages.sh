# The stages. Each begins with the cluster that the one before has left; tests/xtask/src/machine.rs has their order.

UNITS=/etc/systemd/system
# runner's defaults are for real processors.
PATIENCE='--start-timeout 10m --stall-timeout 10m'
# Places that the unit's hardening could take away.
ODD_DIRECTORIES='--data-dir /home/etcd/data --etcd-arg=--wal-dir=/root/wal'

# join_flags N VOTER
join_flags() { echo "--advertise-address 10.0.0.$1 --endpoints https://10.0.0.$2:2379 $PATIENCE"; }

# add_node N FROM: boots a new node, and gives it the CA.
add_node() {
    new_disk "$1"
    boot "$1"
    copy_ca "$2" "$1"
}

expect_no_member() {
    run "$1" "test -z \"\$(find $UNITS -name 'etcd.service' -o -name etcd.env)\"; test ! -e /var/lib/etcd/member"
    run "$1" 'pgrep -x etcd' 1
}

expect_finished_boot() {
    run "$1" 'systemctl is-system-running --wait'
    run "$1" 'systemctl is-active multi-user.target etcd.service'
}

stage_install() {
    qemu-img create -q -f qcow2 -F raw -b "$image/base.img" 1.qcow2
    boot 1
    run 1 'systemctl --version | head -1; etcd --version | head -1; runner --version; dpkg --search /usr/bin/runner'
    run 1 'systemctl is-enabled runner-watch' 1
    expect_output '^disabled$'
    run 1 'systemctl is-active runner-fence'
    check_stand_in_assumptions 1

    # Every other disk begins as this one.
    run 1 'truncate --size 0 /etc/machine-id'
    shut_down 1
    mv 1.qcow2 installed.qcow2
}

# What tests/harness/src/systemd/mod.rs takes from systemd and no other stage shows.
check_stand_in_assumptions() {
    local reloads='journalctl --sync; journalctl -o cat _PID=1 | grep ^Reloading | wc -l'
    run "$1" "umask 077; printf '[Service]\nExecStart=true\n[Install]\nWantedBy=multi-user.target\n' > $UNITS/probe.service"
    run "$1" 'systemctl show --property=LoadState probe'
    expect_output '=loaded$'
    run "$1" "before=\$($reloads); systemctl enable --no-reload probe; systemctl disable --no-reload probe
        systemctl enable probe; systemctl disable probe; echo reloads: \$((\$($reloads) - before))"
    expect_output '^reloads: 2$'
    run "$1" "journalctl -o cat | grep -m 1 'probe.service is marked world-inaccessible'; rm $UNITS/probe.service"
}

stage_init() {
    new_disk 1
    boot 1
    run 1 'runner init --name cp-1 --advertise-address 10.0.0.1 --start-timeout 10m'
    fetch_client_certificate 1
    expect_voters 1

    run 1 'setpriv --reuid nobody --regid nogroup --clear-groups systemctl cat etcd > /dev/null'
    run 1 "stat -c %a $UNITS/etcd.env"
    expect_output '^600$'
    run 1 "journalctl -o cat | grep 'etcd.service is marked world-inaccessible'" 1

    local as_etcd='nsenter --mount --target $(systemctl show --value --property=MainPID etcd)'
    run 1 "for folder in / /etc /home /root /run /run/user /tmp /var/lib /var/lib/etcd; do
        if $as_etcd test -w \$folder; then echo \$folder; fi; done"
    [[ $(< output) == /var/lib/etcd ]] || fail "etcd may write to other folders than its data directory"
    # CAP_DAC_OVERRIDE, CAP_NET_BIND_SERVICE and CAP_IPC_LOCK.
    run 1 'grep CapBnd /proc/$(pgrep -x etcd)/status'
    expect_output '0000000000004402$'
    run 1 'systemd-analyze security etcd | tail -1'

    run 1 'systemctl start runner-watch'
    wait_for "the watcher" on 1 'journalctl -q -u runner-watch -t runner | grep .'
    run 1 'systemctl kill --signal HUP runner-watch'
    wait_for "the watcher's restart" on 1 'systemctl show --property=NRestarts runner-watch | grep -x NRestarts=1'
    run 1 'systemctl stop runner-watch'
}

# --stability keeps the learner from being promoted before the power is cut.
stage_resume() {
    add_node 2 1
    run 2 'install -d -o etcd -g etcd -m 700 /home/etcd/data; sync'
    cut_power_at 2 'start-member.*cp-2 runs' "runner join $(join_flags 2 1) $ODD_DIRECTORIES --stability 15s"
    wait_for "the learner" has_members 1 'cp-1 cp-2(learner)'
    boot 2
    run 2 'runner resume'
    expect_voters 1 2
    run 2 'ls /root/wal/*.wal /home/etcd/data/member/snap/db; systemctl is-enabled etcd'
}

stage_rollback() {
    add_node 3 1
    cut_power_at 3 'start-member.*cp-3 runs' "runner join $(join_flags 3 1) --stability 10m"
    wait_for "the learner" has_members 1 'cp-1 cp-2 cp-3(learner)'
    boot 3
    run 3 'runner rollback'
    expect_no_member 3
    expect_voters 1 2
}

stage_join() {
    local n
    run 3 "runner join $(join_flags 3 1)"
    expect_voters 1 2 3
    for n in 1 2 3; do
        reboot_guest $n
        expect_finished_boot $n
        expect_voters 1 2 3
    done
}

# find_printed START: prints the first command in the last output that begins like this.
find_printed() { grep -oE "\`$1[^\`]*\`" output | tr -d '`' | sed -n 1p | grep . || fail "runner has printed no \`$1\`"; }

# Every runner command here is one that runner has printed. The script adds only what runner asks for, and $PATIENCE.
stage_recover() {
    local writer command n
    : > acknowledged
    write_keys 1 &
    writer=$!
    wait_for "writes" has_acknowledged 50
    destroy 1 3
    kill $writer
    list_keys 2 > survived
    say "the survivor has $(grep -c /load- survived) keys of the client, which has had $(wc -l < acknowledged) answers"
    grep -q /load- survived || fail "none of the writes has reached the survivor"
    sort -u -o keys keys survived

    # Until the survivor has given up its leader, runner says to try again.
    wait_for "the lost quorum" on 2 'runner status | grep "the quorum is lost"'
    run 2 'runner status' 13
    command=$(find_printed 'runner recover')
    run 2 "$command" 2
    expect_output 'pass --yes'
    run 2 "$command --yes"
    command=$(find_printed 'runner join')
    expect_voters 2

    for n in 1 3; do
        add_node $n 2
        run $n "$command --name cp-$n --advertise-address 10.0.0.$n $PATIENCE"
    done
    expect_voters 1 2 3

    run 2 "systemctl cat etcd > /tmp/settings; cat $UNITS/etcd.env /proc/\$(pgrep -x etcd)/{cmdline,environ} >> /tmp/settings"
    run 2 "grep -aiE 'force.new.cluster' /tmp/settings" 1
    reboot_guest 2
    expect_finished_boot 2
    expect_voters 1 2 3
    run 2 'runner status'
}

stage_reboot() {
    run 2 'chown -R etcd:etcd /home/etcd/data /root/wal; sync'
    # cp-3 gets the unit that a release wrote.
    sed -E -e 1d -e 's|/tmp/[^ ]*/data|/var/lib/etcd|' -e "s|/tmp/[^ ]*/units|$UNITS|" -e 's|=/tmp/[^ ]*/etcd |=/usr/local/bin/etcd |' \
        "$scripts/../released/a3caeaf/runs/join-systemd/etcd.service" |
        on 3 "sed -i 1q $UNITS/etcd.service; cat >> $UNITS/etcd.service; chmod 600 $UNITS/etcd.service; sync"
    cut_power 2 3

    reboot_guest 1
    expect_finished_boot 1
    run 1 'systemctl stop etcd'

    # That unit is `Type=notify`, and holds up the boot until there is a quorum.
    boot 3
    wait_for "etcd on cp-3" on 3 'pgrep -x etcd'
    run 3 'systemctl is-system-running || systemctl is-active etcd' 3
    [[ $(xargs < output) == 'starting activating' ]] || fail "the stand-in is wrong about Type=notify"
    run 1 'runner start --start-timeout 10m'
    expect_finished_boot 3

    boot 2
    expect_finished_boot 2
    expect_voters 1 2 3
}

stage_replace() {
    destroy 3
    add_node 4 1
    run 4 "runner replace cp-3 --yes $(join_flags 4 1)"
    expect_voters 1 2 4
}

stage_leave() {
    run 1 'runner leave --yes'
    expect_voters 2 4
    reboot_guest 1
    run 1 'systemctl is-system-running --wait'
    expect_no_member 1
    run 1 "ls -d /var/lib/etcd.left-*/member; runner join $(join_flags 1 2)"
    expect_voters 1 2 4
}

# A drill on cp-4 fences the other two. cp-1 has only runner's unit for that, and cp-2 has only the package's service.
stage_fence() {
    local n unfence
    run 1 'systemctl mask --now runner-fence; sync'
    run 2 "sed -i /^ExecStopPost=/d $UNITS/etcd.service; sync"
    cut_power 1 2
    wait_for "the lost quorum" on 4 'runner status | grep "the quorum is lost"'
    run 4 'runner recover --yes'
    for n in 1 2; do
        boot $n
        wait_for "the fence" on $n 'runner status | grep member-fenced'
    done

    cut_power 4 1 2
    boot 1 2
    for n in 1 2; do
        wait_for "etcd's refusal" on $n 'journalctl -b -u etcd | grep "member and proxy"'
    done
    ! ask 1 put /fenced written || fail "the fenced members have taken a write"
    run 1 'runner start' 10
    unfence=$(find_printed 'runner start --unfence')

    boot 4
    wait_for "the recovered cluster" has_keys 4
    run 1 "$unfence" 10
    run 4 "$(find_printed 'runner leave --give-up-recovery') --yes"
    for n in 1 2; do run $n "$unfence"; done
    for n in 1 2; do wait_for "all keys on cp-$n" has_keys $n; done
    wait_for "a write" ask 1 put /unfenced written
}

# Needs no cluster, and ends it.
stage_faults() {
    local init='runner init --name cp-1 --advertise-address 10.0.0.1 --start-timeout 10m'
    ((${#qemu[@]} == 0)) || destroy "${!qemu[@]}"
    new_disk 1
    boot 1

    run 1 "mkdir $UNITS/etcd.service.d; printf '[Service]\nUser=no-such-user\n' > $UNITS/etcd.service.d/old.conf"
    run 1 "$init" 15
    expect_output "$UNITS/etcd.service.d/old.conf"
    expect_output 'Failed at step USER'
    expect_no_member 1
    run 1 "rm -r $UNITS/etcd.service.d"

    # A generator that makes the next reload slow.
    local generator=/run/systemd/system-generators/slow
    run 1 "printf '#!/bin/sh\nrm \$0; sleep 35\n' | install -D /dev/stdin $generator"
    run 1 "$init; test ! -e $generator"
}
