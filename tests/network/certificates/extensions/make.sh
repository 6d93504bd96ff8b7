#!/usr/bin/env bash
# Makes certificates with nsCertType, with name constraints, and with alternative names that include no DNS name. The
# keys protect nothing. It needs faketime and OpenSSL 3.
set -euo pipefail
cd "$(dirname "$0")"
rm -f ./*.pem

# Writes a key, its certificate and that of its issuer to NAME.pem. Without an issuer, it is self-signed.
certify() { # NAME COMMON-NAME ISSUER EXTENSION...
    local options=() extension
    [ -z "$3" ] || options=(-CA "$3.crt" -CAkey "$3.key")
    for extension in "${@:4}"; do options+=(-addext "$extension"); done
    faketime 2020-01-01 openssl req -config /dev/null -x509 -days 36500 -nodes -subj "/CN=$2" \
        -newkey ec -pkeyopt ec_paramgen_curve:P-256 "${options[@]}" -keyout "$1.key" -out "$1.crt"
    cat "$1.key" "$1.crt" ${3:+"$3.crt"} >"$1.pem"
}

authority() { # NAME ISSUER EXTENSION...
    certify "$1" "$1" "$2" basicConstraints=critical,CA:TRUE "${@:3}"
    rm "$1.pem"
}

authority root ""
authority limited_root "" 'nameConstraints=permitted;DNS:kafka.example,excluded;DNS:secret.kafka.example'
authority limited root 'nameConstraints=permitted;DNS:kafka.example,permitted;DNS:localhost'
authority excluding root 'nameConstraints=excluded;DNS:.other.example,excluded;DNS:localhost'
authority client_ca root nsCertType=client
cat root.crt limited_root.crt >roots.pem

address=subjectAltName=IP:127.0.0.1
certify client_type localhost root nsCertType=client subjectAltName=DNS:localhost
certify client_type_cn localhost root nsCertType=client
certify both_types localhost root nsCertType=client,server
certify by_client_ca localhost client_ca $address
certify address localhost root $address
certify uri localhost root subjectAltName=URI:spiffe://kafka.example/broker
certify other_cn b1.other.example root $address
certify other_dns localhost root $address,DNS:b1.other.example
certify inside B1.Kafka.example limited $address
certify inside_localhost localhost limited $address
certify outside b1.other.example limited $address
certify outside_suffix notkafka.example limited $address
certify outside_with_dns b1.other.example limited $address,DNS:b1.kafka.example
certify no_host "Broker 1" limited $address
certify excluded b1.other.example excluding $address
certify excluded_localhost localhost excluding $address
certify not_excluded b1.kafka.example excluding $address
certify outside_root b1.other.example limited_root $address
certify wildcard '*.kafka.example' limited_root $address
rm ./*.key ./*.crt
