#!/bin/sh
# Creates a time-stamp authority for tests: a root CA, an intermediate CA and a signing certificate.
#
#   authority.sh DIR [rsa|p256|p384] [END]
#
# END is when the signing certificate expires, as YYYYMMDDhhmmssZ. Trust DIR/ca.pem, and get a reply with:
#
#   openssl ts -reply -config DIR/tsa.cnf -queryfile QUERY -out REPLY
set -eu
mkdir -p "$1"
cd "$1"
case ${2:-p256} in
  rsa) algorithm=RSA option=rsa_keygen_bits:2048 ;;
  p256) algorithm=EC option=ec_paramgen_curve:P-256 ;;
  p384) algorithm=EC option=ec_paramgen_curve:P-384 ;;
  *) echo "unknown key type $2" >&2 && exit 2 ;;
esac
: >index
echo 01 >serial
cat >tsa.cnf <<END
[ca]
default_ca = issuer
[issuer]
database = $PWD/index
new_certs_dir = $PWD
rand_serial = yes
default_md = sha256
policy = names
[names]
commonName = supplied
[authority]
basicConstraints = critical, CA:true
keyUsage = critical, keyCertSign
[signer]
keyUsage = critical, digitalSignature
extendedKeyUsage = critical, timeStamping
[tsa]
default_tsa = stamps
[stamps]
serial = $PWD/serial
signer_cert = $PWD/tsa.pem
signer_key = $PWD/tsa.key
certs = $PWD/intermediate.pem
signer_digest = sha256
default_policy = 1.2.3.4.1
digests = sha1, sha256, sm3
accuracy = secs:1, millisecs:500
clock_precision_digits = 3
ess_cert_id_alg = sha256
END

issue() { # NAME SUBJECT EXTENSIONS END OPTIONS...
  name=$1 subject=$2 extensions=$3 end=$4
  shift 4
  openssl genpkey -algorithm "$algorithm" -pkeyopt "$option" -out "$name.key"
  openssl req -new -key "$name.key" -utf8 -subj "/CN=$subject" -out "$name.csr"
  openssl ca -batch -notext -config tsa.cnf -extensions "$extensions" -startdate 20200101000000Z -enddate "$end" \
    -in "$name.csr" -out "$name.pem" "$@"
}
never=20991231000000Z
issue ca "Test root" authority $never -selfsign -keyfile ca.key
issue intermediate "Test intermediate" authority $never -cert ca.pem -keyfile ca.key
issue tsa "测试时间戳机构 <Test>" signer "${3:-$never}" -cert intermediate.pem -keyfile intermediate.key
