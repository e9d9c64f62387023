# shellcheck shell=bash disable=SC2154 # test.sh sources this file, and sets its variables
# Checks of a fourth bureau, fuyang, that joins the running ledger.

join_ledger() {
  local leaf
  member_file fuyang 4 fourth-bureau
  typed "$by_hand" founder fuyang
  mkdir --parents "$work/hefei/fuyang/keys"
  cp "$work/fuyang/keys/join-request" "$work/hefei/fuyang/keys/"
  leaf=$(MUNIMENT_CONTEXT=hefei-admin typed setup.md invite hefei | awk '$1 == "leaf" { print $2 }')
  MUNIMENT_CONTEXT=wuhu-admin LEAF=$leaf typed setup.md approve wuhu
  cp "$work"/hefei/{fuyang.invitation,trust.json} "$work/fuyang/"
  typed "$by_hand" join fuyang
  typed "$by_hand" kubernetes fuyang
  typed "$by_hand" ready fuyang
  MUNIMENT_CONTEXT=hefei-admin typed setup.md wait hefei
  typed "$by_hand" check fuyang
}

# Four members need three signatures, so no receipt is possible without fuyang's. Leaves hefei stopped.
newcomer_cosigns() {
  kubectl --namespace hefei scale statefulset/muniment --replicas 0
  kubectl --namespace hefei wait --for=delete pod/muniment-0 --timeout=60s
  submit wuhu "$work/joined.txt"
  verified "$work/joined.txt" | grep '3 of 4 bureaus, 3 needed'
}
