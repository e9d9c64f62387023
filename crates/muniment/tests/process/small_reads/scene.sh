# shellcheck shell=sh
# The records that the steps of plan.toml ask for, and their helpers. Each step runs in a new shell, in the
# directory of the bureaus. SCALE is 10 on the ledger with more traffic, and SPARE_1 to 3 are free addresses.

export MUNIMENT_CONFIG="$PWD/$CODE/contexts.toml" MUNIMENT_CONTEXT="$CODE-admin"
export XDG_STATE_HOME="$PWD/state" TZ=UTC
NOW=$(date +%s%3N)
PERSON=cn-id:340104199001010017
DIGEST=AQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQE=
# shellcheck source=/dev/null
[ ! -f leaves ] || . ./leaves

# as BUREAU COMMAND...
as() (
  MUNIMENT_CONFIG="$PWD/$1/contexts.toml" MUNIMENT_CONTEXT="$1-admin"
  shift
  "$@"
)

# exits CODE COMMAND...
exits() {
  expected=$1 status=0
  shift
  "$@" || status=$?
  [ "$status" = "$expected" ]
}

# keep NAME COMMAND...: sets NAME to the first leaf that the command prints, also for later steps.
keep() {
  name=$1
  shift
  "$@" >output
  leaf=$(grep -oE '(leaf|proposal|case) +[0-9]+' output | head -1 | grep -oE '[0-9]+')
  echo "$name=$leaf" >>leaves
  export "$name=$leaf"
}

# record KIND FIELDS [ENVELOPE]: prints a record. Single quotes stand for double ones.
record() {
  echo "{'actor': {'system': 'system:test'}, 'occurred_at': {'from_ms': $(date +%s%3N)}, ${3-} '$1': {$2}}" |
    tr "'" '"'
}

submit() {
  record "$@" | muniment record submit -
}

by_majority() {
  keep PROPOSAL "$@"
  as bozhou muniment proposal approve "$PROPOSAL" --yes
}

catch_up() {
  muniment finding watch --store "$CODE/store" --once
}

# stored COMMAND...: runs it with the bureau's store.
stored() {
  "$@" --store "$CODE/store"
}

# grant DATA_SET QUOTA
grant() {
  submit authorisation_granted "'grantor': 'bureau:hefei', 'grantee': 'bureau:bozhou', 'data_sets': ['$1'],
    'legal_basis': 'law', 'valid': {'from_ms': 1000}, 'quota_rows': $2"
}

# access EXCHANGE GRANT ROWS [ENVELOPE]
access() {
  submit access_executed "'side': 'SIDE_PROVIDER', 'exchange': '$1', 'authorisation': {'index': $2}, 'rows': $3,
    'provider': 'bureau:hefei', 'consumer': 'bureau:bozhou', 'data_set': 'dataset:births',
    'outcome': 'OUTCOME_SUCCEEDED'" "${4-}"
}

# Hefei and Bozhou are ordinary bureaus. Wuhu becomes auditor and supervisor.
record_subjects() {
  by_majority submit bureau_updated "'number': 3, 'name': 'Wuhu', 'region': 'gbt2260:340200',
    'roles': ['ROLE_SUPERVISOR', 'ROLE_AUDITOR']"
  by_majority submit bureau_registered "'number': 100, 'code': 'gov:office', 'name': 'Office',
    'region': 'gbt2260:340000'"
  muniment tag keys tag-keys --from 2024

  for data_set in dataset:births http:example-api; do
    submit catalogue_published "'data_set': '$data_set', 'provider': 'bureau:hefei', 'title': 'Wanted', 'version': 1,
      'share_class': 'SHARE_CLASS_CONDITIONAL', 'condition': 'none', 'modes': ['SHARING_MODE_INTERFACE'],
      'items': [{'code': 'date', 'name': 'Date'}]"
  done

  keep GRANT grant dataset:births 10
  keep ACCESS access plain "$GRANT" 1
  keep CONFIDENTIAL access hidden "$GRANT" 1 "'visibility': 'VISIBILITY_HIDDEN', 'supervisor': 3,"
  submit disclosed "'target': {'index': $CONFIDENTIAL}, 'subject_tags': ['$DIGEST']"
  keep OVER_QUOTA access excess "$GRANT" 20
  submit corrected "'target': {'index': $OVER_QUOTA}, 'field': 'rows', 'value': '30', 'reason': 'miscounted'"

  keep REVOKED grant dataset:births 0
  keep BEFORE_REVOCATION access early "$REVOKED" 1

  licence="'licence': 'licence:wanted', 'issuer': 'bureau:hefei'"
  submit licence_issued "$licence, 'type': 'trade', 'valid': {'from_ms': 1000}, 'digest': '$DIGEST',
    'holder_tag': '$(echo "$PERSON" | muniment tag --keys tag-keys)'"
  as bozhou submit licence_used "$licence, 'relying': 'bureau:bozhou', 'mode': 'LICENCE_USE_CHECKED'"

  grant http:example-api 0
  muniment mapping show nginx-json | sed 's/org:example/bureau:hefei/; s/user:{user}/bureau:{user}/' >citing.toml
  sed '/granted_to/d; /free_text/d' citing.toml >plain.toml
  log_rows history $((100 * SCALE)) >history.log
  muniment record import history.log --mapping citing.toml
}

# log_rows PREFIX COUNT
log_rows() {
  rest='"address":"192.0.2.7","user":"bozhou","route":"api","purpose":"care","status":"200"'
  seq "$2" | sed "s/.*/{\"id\":\"$1-&\",\"started\":\"$((NOW / 1000 + 5))\",$rest}/"
}

# Writes a registry of one licence, and the manual's mapping for it.
write_registry() {
  sed -n '/^name = "licence-registry"/,/^`/p' "$DIR/../../../../../docs/licences.md" | sed '$d' >registry.toml
  echo number,type,holder,document,issued,expires,status,status_from,status_to,reason >registry.csv
  echo "imported,trade,${PERSON#*:},scan,2024-03-01,长期,有效,,," >>registry.csv
}

# with_gateway MAPPING COMMAND...: starts a bridge, has it check one request and record one row, and stops it.
with_gateway() {
  mapping=$1
  shift
  echo "$DIGEST" >api.token
  sed "s/127.0.0.1:7450/$SPARE_1/; s/127.0.0.1:7451/$SPARE_2/; s/127.0.0.1:7452/$SPARE_3/; s/api.toml/$mapping/;
    s/^mode.*/mode = 'observe'/" "$DIR/../../../../../examples/gateway/bridge.toml" >bridge.toml
  log_rows "shipped-$mapping" 1 >shipped.log

  "$@" &
  trap 'kill $!' EXIT
  request "http://$SPARE_1/v1/rows/api" --header "Authorization: Bearer $DIGEST" --data-binary @shipped.log
  request "http://$SPARE_2/v1/check/api/api" --header 'X-User: bozhou' --header 'X-Purpose: care' \
    --header 'X-Forwarded-Uri: /api'

  trap - EXIT
  kill $!
  wait
}

request() {
  curl --silent --show-error --fail --noproxy '*' --retry 60 --retry-delay 1 --retry-connrefused "$@"
}

# Has the test's authority stamp the file `note`.
stamp() (
  cd tsa || exit
  openssl ts -query -data ../note -sha256 -cert -out query
  openssl ts -reply -config tsa.cnf -queryfile query -out ../reply
)

# join_request DIRECTORY CODE
join_request() {
  munimentd setup new "$1" --origin anhui.example/ledger/2026 --suite sha256 --code "$2" \
    --region gbt2260:341200 --trust-domain "$2.example" --peer-address "$SPARE_1" --client-address "$SPARE_2"
}

# digest_in FILE [LABEL]
digest_in() {
  grep "${2-}" "$1" | grep -oE '[0-9a-f]{64}' | head -1
}
