# A client outside the guests, which judges the cluster without runner.

PKI=/etc/kubernetes/pki/etcd

# ask N ARGUMENTS...: runs etcdctl against this guest's member.
ask() {
    etcdctl --endpoints "https://10.0.0.$1:2379" --cacert ca.crt --cert healthcheck-client.crt --key healthcheck-client.key \
        --dial-timeout 30s --command-timeout 30s "${@:2}"
}

fetch_client_certificate() { on "$1" "tar -C $PKI -c ca.crt healthcheck-client.{crt,key}" < /dev/null | tar -xm; }

# copy_ca FROM TO
copy_ca() { on "$1" "tar -C / -c ${PKI#/}/ca.{crt,key}" < /dev/null | on "$2" 'tar -C / -xm; sync'; }

# list_keys N: prints the client's keys and values as this member has them. Needs no quorum.
list_keys() { ask "$1" get --prefix /test/ --consistency s | paste - - | sort; }

# has_members N LIST: whether this member lists exactly these, as in `cp-1 cp-2(learner)`.
has_members() {
    local listed
    listed=$(ask "$1" member list | awk -F ', ' '{print $3 ($6 == "true" ? "(learner)" : "")}' | sort | xargs)
    echo "cp-$1 lists: $listed"
    [[ $listed == "$2" ]]
}

# Whether the member serves a linearizable read with every line of the file `keys`.
has_keys() {
    ask "$1" get /test/ && list_keys "$1" > found || return
    ! comm -23 <(sort keys) found | sed 's/^/lacks /' | grep .
}

# expect_voters N...: demands that exactly these are the members, that all vote, and that each has all keys, a new one included.
expect_voters() {
    local n key=/test/$stage-$RANDOM
    wait_for "a write" ask "$1" put "$key" written
    printf '%s\twritten\n' "$key" >> keys
    for n; do
        wait_for "the member list" has_members "$n" "$(printf 'cp-%s\n' "$@" | xargs)"
        wait_for "all keys on cp-$n" has_keys "$n"
    done
    say "voters $*: each has all $(wc -l < keys) keys"
}

# write_keys N: writes until it is killed, and notes each acknowledged write in the file `acknowledged`.
write_keys() {
    local count
    for ((count = 0; ; count++)); do
        if ask "$1" put "/test/load-$count" "value-$count" > /dev/null 2>&1; then
            printf '/test/load-%s\tvalue-%s\n' $count $count >> acknowledged
        fi
    done
}

has_acknowledged() { (($(wc -l < acknowledged) >= $1)); }
