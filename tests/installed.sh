#!/usr/bin/env bash
# What a new user does, in an empty folder. Arguments: the way of installing, and folders to hide.
set -euxo pipefail
if [ $$ != 1 ]; then
    echo "this mounts over /usr and /etc: run it with 'cargo xtask installed'" >&2
    exit 2
fi

way=$1
top=$PWD
mkdir layers empty
mount -t tmpfs tmpfs layers
for folder in usr etc var; do
    mkdir -p "layers/$folder"/{upper,work}
    mount -t overlay overlay -o "lowerdir=/$folder,upperdir=layers/$folder/upper,workdir=layers/$folder/work" "/$folder"
done
for folder in "${@:2}" "${CARGO_HOME:-$HOME/.cargo}" /run /etc/{kubernetes,runner} /var/lib/{etcd,runner}; do
    if [ -d "$folder" ]; then mount -t tmpfs tmpfs "$folder"; fi
done
ip link set lo up
export PATH="$top/bin:/usr/sbin:/usr/bin:/sbin:/bin" HOME="$top/empty"
unset KUBECONFIG "${!RUNNER_@}" "${!ETCD@}"
cd empty

join_if() {
    cat > policy.yaml <<EOF
apiVersion: runner.dev/v1alpha1
kind: JoinPolicy
metadata: {name: names}
spec:
  plugins:
  - source: builtin:cel-rules
    settings: {checks: [{expression: '$1'}]}
EOF
    runner join --plugins policy.yaml --endpoints https://127.0.0.1:2379 --name cp-2 --advertise-address 127.0.0.2 \
        --pki-dir pki --data-dir data --state-dir state --metrics-url http://127.0.0.2:2381
}

grow_cluster() {
    runner demo
    runner init --name cp-1 --advertise-address 127.0.0.1
    install -D -m 600 -t pki/etcd /etc/kubernetes/pki/etcd/ca.{crt,key}
    local status=0
    join_if 'newcomer.name == "cp-9"' || status=$?
    test "$status" = 11
    test "$(runner status | grep -c cp-2)" = 0
    join_if 'newcomer.name == "cp-2"'
    runner status | grep 'cp-2.*voter'
}

# The arguments are the command that starts runner.
run_plugin() (
    cd "$(mktemp -d -p .)"
    "$@" plugin new reserve --lang cel --role health-check --dir .
    "$@" plugin test builtin:cel-rules --policy policy.yaml
)

check_files() {
    man_page=/usr/share/man/man1/runner-join.1.gz
    gzip --test "$man_page"
    bash -n /usr/share/bash-completion/completions/runner
    gzip --test /usr/share/doc/runner/changelog.gz
    grep -q '^== musl' /usr/share/doc/runner/NOTICES
    test -f /usr/share/runner/ansible/replace-control-plane.yml
    test -f /usr/share/runner/ansible/tasks/survey.yml
    test -f /usr/lib/systemd/system/runner-watch.service
    test -f /usr/lib/systemd/system/multi-user.target.wants/runner-fence.service
    test -z "$(find /etc -name runner-watch.service)"
}

hash_state() {
    find /var/lib/runner /etc/kubernetes -type f ! -name etcd.log -exec sha256sum {} + | sort
}

# The arguments are the command that removes the package.
check_removal() {
    before=$(hash_state)
    "$@"
    test ! -e /usr/bin/runner
    test ! -e "$man_page"
    test "$(hash_state)" = "$before"
    test -s /var/lib/etcd/member/snap/db
    env "$top"/package/runner-*-"$(uname -m)" status | grep '2 voters, 2 healthy'
}

case $way in
cargo)
    grow_cluster
    ;;
vendor)
    acme-join profile show | grep version-window
    run_plugin acme-join
    ;;
packages)
    (cd ../package && sha256sum --check SHA256SUMS)
    dpkg --path-include='/usr/share/*' --install ../package/*_"$(dpkg --print-architecture)".deb
    check_files
    grow_cluster
    check_removal dpkg --purge runner

    # rpm's database on Debian does not know /bin/sh.
    rpm --install --nodeps ../package/*."$(uname -m)".rpm
    check_files
    run_plugin runner
    # The calls that Linux 4.18, the base of RHEL 8's kernel, does not have.
    calls=pidfd_open,pidfd_send_signal,openat2,clone3,close_range,faccessat2,epoll_pwait2
    timeout 300 strace -f --seccomp-bpf -o /dev/null -e trace=$calls -e inject=$calls:error=ENOSYS runner demo --megabytes 1
    check_removal rpm --erase runner

    run_plugin qemu-aarch64 "$top"/package/runner-*-aarch64

    # The image has no C library, so this also shows that the program needs none.
    mkdir layout
    tar -xf ../package/*-"$(uname -m)".oci.tar -C layout
    umoci unpack --image "layout:$(umoci list --layout layout)" bundle
    chroot bundle/rootfs /usr/bin/runner plugin inspect builtin:webhook
    ;;
esac
