#!/usr/bin/env bash
# vault.sh: time and peak memory of the vault command on a large text, beside ansible-vault.
# The program is the one in VOLANT_BIN.
#
#   MB=50           size of the text; the encrypted file is four times as large
#   SIDES=volant    only some sides: volant, ansible-vault
set -euo pipefail
cd "$(dirname "$0")/.."
bin=${VOLANT_BIN:-$PWD/bin} reference=${VOLANT_ANSIBLE_CORE:-$PWD/.cache/reference} mb=${MB:-50}
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
trap 'exit 130' INT TERM
cd "$work"
export ANSIBLE_LOCAL_TEMP=$work/tmp VOLANT_STATE_DIR=$work/state EDITOR=$work/editor
echo first >old
echo second >new
# shellcheck disable=SC2016 # the editor expands it
printf '#!/bin/sh\necho edited >>"$1"\n' >editor
chmod +x editor
head -c $((mb * 1024 * 768)) /dev/urandom | base64 >text
echo edited | cat text - >expected

# measure ACTION OPTION... prints a row.
measure() {
  local size=$(($(wc -c <file) >> 20))
  /usr/bin/time -f '%e %U %S %M' -o time "${command[@]}" "$@" file </dev/null >out 2>err || { cat err; exit 1; }
  awk -v row="$(printf '%-14s %-8s %8d' "$side" "$1" $size)" '{ printf "%s %8.2f %8.2f %8d\n", row, $1, $2 + $3, $4 / 1024 }' time
}

printf '%-14s %-8s %8s %8s %8s %8s\n' side action 'file MB' seconds CPU MB
sides=${SIDES:-volant,ansible-vault}
for side in ${sides//,/ }; do
  command=("$reference/bin/ansible-vault")
  if [ "$side" = volant ]; then command=("$bin/volant" vault); fi
  cp text file
  measure encrypt --vault-password-file old
  measure view --vault-password-file old
  measure edit --vault-password-file old
  measure rekey --vault-password-file old --new-vault-password-file new
  measure decrypt --vault-password-file new
  cmp file expected
done
