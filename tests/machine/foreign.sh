# A cluster that runner has not made: the unit of Debian's package, whose etcd runs as the user etcd.

make_foreign_certificates() {
    local key='-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes'
    openssl req -x509 $key -subj /CN=etcd-ca -days 365 -keyout ca.key -out ca.crt 2> /dev/null
    openssl req -x509 $key -subj /CN=member -days 365 -CA ca.crt -CAkey ca.key -keyout member.key -out member.crt \
        -addext basicConstraints=CA:FALSE -addext subjectAltName=IP:10.0.0.1,IP:10.0.0.2,IP:10.0.0.3 2> /dev/null
    cp member.crt healthcheck-client.crt
    cp member.key healthcheck-client.key
}

# write_foreign_files N
write_foreign_files() {
    tar -c ca.crt member.{crt,key} | on "$1" 'mkdir /etc/etcd; tar -C /etc/etcd -xm; chown -R etcd /etc/etcd'
    on "$1" 'cat > /usr/lib/systemd/system/etcd.service' <<'UNIT'
[Unit]
After=network.target
[Service]
Environment=DAEMON_ARGS=
Environment=ETCD_NAME=%H
Environment=ETCD_DATA_DIR=/var/lib/etcd/default
EnvironmentFile=-/etc/default/%p
Type=notify
User=etcd
ExecStart=/usr/local/bin/etcd $DAEMON_ARGS
Restart=on-abnormal
TimeoutStartSec=10min
[Install]
WantedBy=multi-user.target
Alias=etcd2.service
UNIT
    on "$1" 'cat > /etc/default/etcd' <<VARIABLES
ETCD_INITIAL_CLUSTER="cp-1=https://10.0.0.1:2380,cp-2=https://10.0.0.2:2380,cp-3=https://10.0.0.3:2380"
ETCD_INITIAL_CLUSTER_STATE="new"
ETCD_LISTEN_PEER_URLS="https://10.0.0.$1:2380"
ETCD_INITIAL_ADVERTISE_PEER_URLS="https://10.0.0.$1:2380"
ETCD_LISTEN_CLIENT_URLS="https://10.0.0.$1:2379"
ETCD_ADVERTISE_CLIENT_URLS="https://10.0.0.$1:2379"
ETCD_TRUSTED_CA_FILE="/etc/etcd/ca.crt"
ETCD_CERT_FILE="/etc/etcd/member.crt"
ETCD_KEY_FILE="/etc/etcd/member.key"
ETCD_PEER_TRUSTED_CA_FILE="/etc/etcd/ca.crt"
ETCD_PEER_CERT_FILE="/etc/etcd/member.crt"
ETCD_PEER_KEY_FILE="/etc/etcd/member.key"
VARIABLES
    run "$1" 'install -d -o etcd -g etcd -m 700 /var/lib/etcd
        sha256sum /usr/lib/systemd/system/etcd.service /etc/default/etcd > /root/files.sum
        systemctl enable --now --no-block etcd'
}

# No command gets an endpoint or a certificate.
stage_foreign() {
    local n
    make_foreign_certificates
    for n in 1 2 3; do new_disk $n; done
    boot 1 2 3
    for n in 1 2 3; do write_foreign_files $n; done
    expect_voters 1 2 3

    run 3 'systemctl stop etcd'
    wait_for "the advice" on 1 'runner status | grep "runner start. on its node"'
    run 3 'runner start --start-timeout 10m'
    expect_voters 1 2 3
    run 3 'runner leave --yes'
    run 3 'systemctl is-enabled etcd' 1
    run 3 'ls -d /var/lib/etcd/default.left-*/member'
    # The package's unit remains, and would found a cluster without the seal.
    run 3 'systemctl start etcd' 1
    run 3 'journalctl --sync; journalctl -o cat -u etcd | grep -m 1 "not a directory"'
    run 3 'test -f /var/lib/etcd/default/member'
    expect_voters 1 2

    destroy 2 3
    wait_for "the lost quorum" on 1 'runner status | grep "the quorum is lost"'
    run 1 'runner status' 13
    run 1 "$(find_printed 'runner recover') --yes"
    expect_voters 1
    run 1 'sha256sum --check /root/files.sum; test -z "$(find /var/lib/etcd/default ! -user etcd)"'
    reboot_guest 1
    expect_finished_boot 1
    expect_voters 1
    run 1 'runner status'

    # The next stage founds another cluster.
    destroy 1
    : > keys
}
