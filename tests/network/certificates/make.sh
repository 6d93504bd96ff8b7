#!/usr/bin/env bash
# Makes the certificates and stores of the tests in this directory. The keys protect nothing. It needs faketime, keytool,
# and OpenSSL 3.0 or 3.1, since later releases do not write X.509 version 1.
set -euo pipefail
cd "$(dirname "$0")"
rm -f ./*.pem ./*.key ./*.jks ./*.p12

# A date in the past, so that one certificate can have expired.
openssl() { TZ=UTC faketime -f '2020-01-01 00:00:00' openssl "$@"; }

curve=(-newkey ec -pkeyopt ec_paramgen_curve:P-256)
localhost=subjectAltName=DNS:localhost
openssl req -x509 -days 36500 -nodes "${curve[@]}" -subj /CN=test-ca -keyout ca.key -out ca.pem
openssl req -x509 -days 36500 -nodes "${curve[@]}" -subj /CN=self-signed -addext $localhost \
    -keyout self_signed.pem -out self_signed.pem

# Writes a key and its certificate to NAME.pem.
issue() { # NAME COMMON-NAME EXTENSION KEY-OPTION...
    local extension=()
    [ -z "$3" ] || extension=(-extfile /dev/fd/3)
    openssl req -new -nodes "${@:4}" -subj "/CN=$2" -keyout "$1.pem" |
        openssl x509 -req -days "${days:-36500}" -CA "${issuer:-ca}.pem" -CAkey "${issuer:-ca}.key" \
            -set_serial $RANDOM "${extension[@]}" 3<<<"$3" >issued
    cat issued >>"$1.pem"
    rm issued
}
issue broker broker $localhost "${curve[@]}"
issue client client $localhost "${curve[@]}"
days=1 issue expired expired $localhost "${curve[@]}"
issue renewed renewed $localhost "${curve[@]}"
issue version_1 localhost '' -newkey rsa:2048
issue p521 p521 $localhost -newkey ec -pkeyopt ec_paramgen_curve:P-521
issue intermediate intermediate basicConstraints=critical,CA:TRUE "${curve[@]}"
cp intermediate.pem intermediate.key
issuer=intermediate issue chained chained $localhost -newkey rsa:2048
openssl x509 -in intermediate.pem >>chained.pem
cp client.pem client.key
issuer=client issue by_client by_client $localhost "${curve[@]}"
openssl x509 -in client.pem >>by_client.pem
rm client.key
issue marked_as_ca marked $localhost$'\n'basicConstraints=CA:TRUE "${curve[@]}"

# A key from keytool, which leaves the public key out of it. An unrelated one comes before it.
own=(-keystore keytool.p12 -storepass store-secret)
for alias in another client; do
    keytool -genkeypair "${own[@]}" -alias $alias -dname CN=$alias -keyalg EC -groupname secp256r1 -validity 36500
done
keytool -certreq "${own[@]}" -alias client |
    openssl x509 -req -days 36500 -CA ca.pem -CAkey ca.key -set_serial $RANDOM -extfile <(echo $localhost) |
    cat - ca.pem | keytool -importcert -noprompt "${own[@]}" -alias client
rm ca.key intermediate.*

# The client's key, encrypted as by OpenSSL 3, as by `openssl req`, as for Java, and in the traditional way.
encrypt=(-in client.pem -passout pass:key-secret)
openssl pkcs8 -topk8 "${encrypt[@]}" -out aes.key
openssl pkcs8 -topk8 "${encrypt[@]}" -v2 des3 -out des3.key
openssl pkcs8 -topk8 "${encrypt[@]}" -v1 PBE-SHA1-3DES -out pbes1.key
openssl pkey -traditional -aes128 "${encrypt[@]}" -out traditional.key

export=(openssl pkcs12 -export -name client -passout pass:store-secret)
"${export[@]}" -in chained.pem -out keystore.p12
"${export[@]}" -in client.pem -legacy -out legacy.p12
# For fuzzing, in which a MAC would reject each change.
"${export[@]}" -in chained.pem -nomac -keypbe NONE -certpbe NONE -out open.p12
keytool -importkeystore -srckeystore keystore.p12 -srcstorepass store-secret -srcalias client \
    -destkeystore keystore.jks -deststoretype JKS -deststorepass store-secret -destkeypass key-secret
# Before a good key, an expired and an unsupported one.
for name in expired p521 renewed; do
    openssl pkcs12 -export -name $name -passout pass:store-secret -in $name.pem -out one.p12
    keytool -importkeystore -srckeystore one.p12 -srcstorepass store-secret -destkeystore renewed.p12 \
        -deststorepass store-secret
done
rm one.p12 renewed.pem
trust=(keytool -importcert -noprompt -alias ca -file ca.pem -storepass trust-secret)
"${trust[@]}" -keystore truststore.jks -storetype JKS
"${trust[@]}" -keystore truststore.p12 -storetype PKCS12
"${trust[@]}" -keystore unencrypted.p12 -storetype PKCS12 -J-Dkeystore.pkcs12.certProtectionAlgorithm=NONE
