#!/bin/sh
# Pushes gate.wasm from the current folder to a repository on loopback, signs it with cosign 3, and
# leaves the public keys, the file's bundle and a copy of the repository (layout/) in the folder.
# `signer` signs; `attester` only attests.
#
#     sh sign.sh 127.0.0.1:5000/plugins/gate
#
# The files beside this script were made so, with cosign 3.0.4 and oras 1.2.3, from
# tests/golden/0.1.1/c-caught-up.wasm.gz. The component's blob was then removed from the layout.
set -eu
export COSIGN_PASSWORD=

# Both files are empty of services, so that cosign asks no transparency log or TUF mirror.
cosign signing-config create --out services.json
cosign trusted-root create --out root.json
offline="--signing-config services.json --trusted-root root.json --yes"
cosign generate-key-pair --output-key-prefix signer
cosign generate-key-pair --output-key-prefix attester

oras push --plain-http "$1:1" gate.wasm:application/wasm
image="$1@$(oras resolve --plain-http "$1:1")"
echo '{"passed": false}' > report.json
cosign attest $offline --key attester.key --type https://example.com/scan --predicate report.json "$image"
cosign sign $offline --key signer.key "$image"
cosign sign-blob $offline --key signer.key --bundle gate.wasm.sigstore.json gate.wasm

oras cp -r --from-plain-http --to-oci-layout "$1:1" layout:1
oras manifest fetch --plain-http --output referrers.json "$1:sha256-${image##*:}"
rm services.json root.json report.json signer.key attester.key
