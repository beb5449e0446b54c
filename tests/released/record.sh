#!/bin/sh
# Records the files of a release, for the tests in tests/e2e/tests/engine/released/.
#
#   tests/released/record.sh COMMIT BINARY [PART...]
#
# BINARY is the runner that was built from `git archive COMMIT`. Without a PART, all are recorded;
# an older release lacks some. A recorded release is never changed.
#
#   runs/     journals, records, units and manifests as runner wrote them; site.json lists the
#             paths, ports and ids that a test replaces by its own
#   recoveries/  the journal of a recovery in each phase, with its site.json
#   plugins/  a store with its lock file, and a bundle
#   events/   the steps and fields of each operation's JSON events
#   other-tools/  the journals of another tool's unit and pod, after a restore
#   policies/  policies of each kind; digests.json has their digests, and keys.json the keys in etcd
#   cluster/  the keys of a cluster with stored policies, a history and old members, and what runner has shown of them
#   bundles/  bundles with a policy's rule files and components
#   signed-policy/  a signed policy's key in etcd, its trust file and bundle, and a store with two versions of a plugin
#   killed-copy/  the journal of a join that was killed during its copy, and the entries of its data directory
#   paused-replacement/  the journal of a node's replacement that has paused before the removal
#   builtins.sha256  the digests of the built-in plugins
#   playbook-names.txt  the variables, groups and tags with which users steer the playbook
#   config/   the policy, profiles and cluster list that the release shipped or documented
set -eu

commit=${1:?the commit of the release}
RUNNER_BIN=$(realpath "${2:?its binary}")
shift 2
[ $# -gt 0 ] || set -- joins plugins standbys_and_replacements changes recoveries events other_tools keys \
    cluster large_settings bundles signed_policy paused_replacement
cd "$(dirname "$0")/../.."
RECORD_INTO=$PWD/tests/released/$commit
# The fixtures contain the path of the temporary folder.
export RUNNER_BIN RECORD_INTO TMPDIR=/tmp

files=$(git ls-tree -r --name-only "$commit" runner docs)
config=$RECORD_INTO/config
mkdir "$RECORD_INTO" "$config"
for file in $files; do
    case $file in
    runner/profiles/*.toml) git show "$commit:$file" >"$config/${file##*/}" ;;
    */policy/tests/full.yaml) git show "$commit:$file" >"$config/policy.yaml" ;;
    runner/WATCH.md | docs/watch.md | docs/reference/watch.md)
        echo 'apiVersion: runner.dev/v1alpha1' >"$config/clusters.yaml"
        git show "$commit:$file" | sed -n '/^kind: ClusterList/,/^```/p' | sed '$d' >>"$config/clusters.yaml"
        ;;
    esac
done

for file in $(git ls-tree --name-only "$commit" plugins/builtin/); do
    git show "$commit:$file" | sha256sum | sed "s/-\$/$(basename "$file" .wasm)/"
done >"$RECORD_INTO/builtins.sha256"

{
    git show "$commit:docs/guides/ansible.md" | sed -n '/^## Variables/,/^## /p' | grep '^| `' | cut -d'|' -f2 | grep -o '[a-z_]\+'
    printf '%s\n' old_nodes install
} >"$RECORD_INTO/playbook-names.txt"

# A new release begins with the policies of the first one that had digests.
cp -R tests/released/ac6d31cf/policies "$RECORD_INTO/"

for part; do
    case $part in
    paused_replacement) cargo test -p runner-e2e --test hosts -- --ignored "released::record_$part" ;;
    *) cargo test -p runner-e2e --test engine -- --ignored --exact "released::record::$part" ;;
    esac
done
