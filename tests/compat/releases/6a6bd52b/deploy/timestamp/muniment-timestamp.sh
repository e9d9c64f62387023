#!/bin/sh
# Has the ledger's latest checkpoint time-stamped, and records the token. See docs/evidence.md.
#
#   TSA_URL     the authority's RFC 3161 address
#   TSA_CA      its CA certificates in PEM format, or `opaque` to record its tokens unverified
#   TSA_DIGEST  sha256, which is the default, or sm3
#
# `muniment` finds its context by MUNIMENT_CONFIG and MUNIMENT_CONTEXT, and needs only the role `stamper`.
# `curl` takes a password, a proxy or a client certificate from the file .curlrc in CURL_HOME.
set -eu
: "${TSA_URL:?set it to the address of the time-stamp authority}"
: "${TSA_CA:?set it to the CA file of the time-stamp authority, or to opaque}"

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
trap 'exit 130' INT TERM

muniment --deadline 120 checkpoint save "$work/note"
# An empty ledger has nothing to stamp.
[ -e "$work/note" ] || exit 0
# The request holds only a digest of the note.
openssl ts -query -data "$work/note" "-${TSA_DIGEST:-sha256}" -cert -out "$work/request"
curl --silent --show-error --fail --retry 3 --max-time 60 --max-filesize 65536 \
  --header 'Content-Type: application/timestamp-query' --data-binary "@$work/request" \
  --output "$work/reply" --url "$TSA_URL"

if [ "$TSA_CA" = opaque ]; then set -- --opaque; else set -- --tsa-ca "$TSA_CA"; fi
muniment --deadline 120 anchor "$work/note" "$work/reply" "$@"
