#!/bin/bash
# Makes the certificates in this folder, with OpenSSL 3. They are for tests only, and valid until
# 2120. Each NAME.pem holds a certificate, its intermediates and its key.
set -euo pipefail
out=$(dirname "$(readlink -f "$0")")
work=$(mktemp -d)
trap 'rm -r "$work"' EXIT
cd "$work"
touch index
printf '%s\n' '[ca]' default_ca=it '[it]' database=index new_certs_dir=. rand_serial=yes serial=serial \
  unique_subject=no policy=names '[names]' commonName=supplied > config

for bits in 1024 2048 4096 8192; do openssl genrsa -out rsa$bits.key $bits; done
for bits in 256 384 521; do openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-$bits -out p$bits.key; done
openssl genpkey -algorithm ED25519 -out ed25519.key

# issue NAME KEY ISSUER EXTENSIONS [ARGUMENTS OF `openssl ca`]
issue() {
  local name=$1 key=$2.key issuer=$3 extensions=$4
  shift 4
  [ "$issuer" = self ] && set -- -selfsign -keyfile "$key" "$@" || set -- -cert "$out/$issuer.pem" -keyfile "$out/$issuer.pem" "$@"
  [ -z "$extensions" ] || { tr ' ' '\n' <<< "$extensions" > extensions; set -- -extfile extensions "$@"; }
  openssl req -new -key "$key" -subj "/CN=${CN:-$name}" -out request
  openssl ca -batch -notext -config config -in request -out "$name.crt" -md sha256 \
    -startdate 20200101000000Z -enddate 21200101000000Z "$@"
  cat "$name.crt" "$key" > "$out/$name.pem"
}
ca='basicConstraints=critical,CA:TRUE'
names='subjectAltName=IP:127.0.0.1,IP:::1,DNS:localhost,DNS:*.etcd.test'
usual="$names extendedKeyUsage=serverAuth,clientAuth"

issue ca rsa2048 self $ca
for key in rsa1024 rsa8192 p256 p384 p521 ed25519; do
  issue ca-$key $key self $ca
  issue by-$key p256 ca-$key "$usual"
done
for key in rsa1024 rsa2048 rsa4096 rsa8192 p256 p384 p521 ed25519; do issue $key $key ca "$usual"; done
for hash in sha1 sha384 sha512; do issue rsa-$hash p256 ca "$usual" -md $hash; done
for hash in sha384 sha512; do issue ecdsa-$hash p384 ca-p256 "$usual" -md $hash; done
issue rsa-pss p256 ca "$usual" -sigopt rsa_padding_mode:pss -sigopt rsa_pss_saltlen:digest
issue ca-v1-sha1 rsa2048 self '' -md sha1
issue by-v1-sha1 p256 ca-v1-sha1 "$usual"
issue intermediate p384 ca $ca
issue chain-missing p256 intermediate "$usual"
cat chain-missing.crt intermediate.crt p256.key > "$out/chain.pem"
issue self-signed p256 self "$usual"
issue self-signed-ca p256 self "$names $ca"
issue marked-as-ca p256 ca "$names $ca"
issue v1 p256 ca ''
CN=localhost issue common-name p256 ca basicConstraints=CA:FALSE
issue dns-only p256 ca subjectAltName=DNS:localhost
issue no-usage p256 ca "$names"
issue any-usage p256 ca "$names extendedKeyUsage=anyExtendedKeyUsage"
issue server-only p256 ca "$names extendedKeyUsage=serverAuth"
issue client-only p256 ca "$names extendedKeyUsage=clientAuth"
issue expired p256 ca "$usual" -enddate 20210101000000Z

{ cat rsa2048.crt; openssl rsa -in rsa2048.key -traditional; } > "$out/pkcs1.pem"
{ cat p256.crt; openssl ec -in p256.key; } > "$out/sec1.pem"
{ cat p256.crt; openssl ecparam -name prime256v1; openssl ec -in p256.key; } > "$out/ec-parameters.pem"
{ cat p256.crt; openssl pkey -in p256.key -aes128 -passout pass:test; } > "$out/encrypted.pem"
{ cat p256.crt; openssl ec -in p256.key -aes128 -passout pass:test; } > "$out/encrypted-sec1.pem"
printf handshake | openssl dgst -sha256 -sigopt rsa_padding_mode:pss -sigopt rsa_pss_saltlen:digest \
  -sign rsa8192.key -out "$out/rsa8192.signature"
cat ca.crt ca-*.crt self-signed*.crt > "$out/bundle.pem"
rm "$out"/ca-*.pem "$out/intermediate.pem"
cp ca.crt "$out/ca.pem"
