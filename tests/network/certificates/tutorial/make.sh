#!/usr/bin/env bash
# Makes certificates as tutorials do: `v1*` have X.509 version 1, and `cn*` have version 3 with their name only in
# the common name. The keys protect nothing. It needs faketime, and OpenSSL 3.0 or 3.1, since later releases do not
# write version 1.
set -euo pipefail
cd "$(dirname "$0")"
rm -f ./*.pem

# A date in the past, so that certificates can have expired.
openssl() { TZ=UTC faketime -f '2020-01-01 00:00:00' openssl "$@"; }

curve="ec -pkeyopt ec_paramgen_curve:P-256"
constraints='nameConstraints=critical,permitted;DNS:kafka.example'

root() { # NAME COMMON-NAME KEY [OPTION...]
    # shellcheck disable=SC2086
    openssl req -x509 -days 36500 -nodes -newkey $3 -subj "/CN=$2" "${@:4}" -keyout "$1.key" -out "$1.pem"
}

# Writes a key, its certificate and that of its issuer to NAME.pem.
issue() { # NAME SUBJECT ISSUER EXTENSIONS [OPTION...]
    local extensions=()
    [ -z "$4" ] || extensions=(-extfile /dev/fd/3)
    # shellcheck disable=SC2086
    openssl req -new -nodes -newkey ${key:-$curve} -subj "$2" -keyout "$1.key" |
        openssl x509 -req -days "${days:-36500}" -CA "$3.pem" -CAkey "$3.key" -set_serial $RANDOM \
            "${extensions[@]}" "${@:5}" 3<<<"$4" >issued
    openssl x509 -in "$3.pem" | cat "$1.key" issued - >"$1.pem"
    rm issued
}

root ca tutorial-ca rsa:2048
root impostor tutorial-ca rsa:2048
root constrained constrained-ca "$curve" -addext "$constraints"
root weak_ca weak-ca rsa:1024
issue intermediate /CN=intermediate ca basicConstraints=critical,CA:TRUE
issue constrained_intermediate /CN=constrained-intermediate ca basicConstraints=critical,CA:TRUE$'\n'"$constraints"

for kind in v1 cn; do
    extension=
    [ $kind = v1 ] || extension=basicConstraints=CA:FALSE
    key=rsa:2048 issue $kind /O=orchard/CN=localhost ca "$extension"
    issue ${kind}_other_name /CN=localhost/CN=other.example ca "$extension"
    issue ${kind}_address /CN=127.0.0.1 ca "$extension"
    days=1 issue ${kind}_expired /CN=localhost ca "$extension"
    key=rsa:1024 issue ${kind}_weak /CN=localhost ca "$extension"
    issue ${kind}_sha1 /CN=localhost ca "$extension" -sha1
    for issuer in constrained weak_ca intermediate constrained_intermediate v1; do
        issue ${kind}_by_$issuer /CN=localhost $issuer "$extension"
    done
done
issue cn_with_other_host /CN=localhost ca subjectAltName=DNS:other.example
issue cn_with_email /CN=localhost ca subjectAltName=email:kafka@kafka.example
issue cn_for_clients /CN=localhost ca extendedKeyUsage=clientAuth
issue cn_for_signing /CN=localhost ca keyUsage=digitalSignature
issue cn_for_certificates /CN=localhost ca keyUsage=keyCertSign
issue nonsigning /CN=nonsigning ca basicConstraints=critical,CA:TRUE$'\n'keyUsage=digitalSignature
issue cn_by_nonsigning /CN=localhost nonsigning basicConstraints=CA:FALSE
issue san_by_nonsigning /CN=localhost nonsigning subjectAltName=DNS:localhost

# The key of v1_address as a compressed point.
openssl ec -in v1_address.key -pubout -conv_form compressed -out compressed.key
issue v1_compressed /CN=compressed ca "" -force_pubkey compressed.key

# Without its issuer, which would be trusted along with it.
openssl x509 -in intermediate.pem -out intermediate.key
mv intermediate.key intermediate.pem
rm ./*.key constrained_intermediate.pem nonsigning.pem
