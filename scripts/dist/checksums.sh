#!/usr/bin/env bash
# checksums.sh DIR: writes SHA256SUMS for the files volant* in DIR and, if SIGNING_KEY is set, its signature SHA256SUMS.asc.
# SIGNING_KEY and NFPM_PASSPHRASE are as for pack.sh.
set -euo pipefail
export LC_ALL=C
# The message leaves out the variable's value, which may be the key itself.
fail() { echo "volant: cannot sign with SIGNING_KEY: $1" >&2 && exit 1; }
work=$(mktemp -d)
trap 'gpgconf --homedir "$work" --kill gpg-agent 2> /dev/null || true; rm -rf "$work"' EXIT
(cd "$1" && sha256sum volant*) > "$work/SHA256SUMS"
if [ -v SIGNING_KEY ]; then
  gpg=(gpg --homedir "$work" --batch --quiet --pinentry-mode loopback)
  command -v gpg > /dev/null || fail "gpg is not installed"
  [ -f "$SIGNING_KEY" ] || fail "expected the path of a file"
  "${gpg[@]}" --import < "$SIGNING_KEY" || fail "expected the output of gpg --armor --export-secret-keys"
  [ "$("${gpg[@]}" --list-secret-keys --with-colons | grep -c ^sec:)" = 1 ] || fail "expected exactly one private key in the file"
  printf '%s\n' "${NFPM_PASSPHRASE-}" | "${gpg[@]}" --passphrase-fd 0 --status-file "$work/status" --armor --detach-sign "$work/SHA256SUMS" ||
    fail "check the passphrase in NFPM_PASSPHRASE, and that the key can sign and has not expired"
  grep -q 'SIG_CREATED D 1 ' "$work/status" || fail "rpm packages need an RSA key"
fi
mv "$work"/SHA256SUMS* "$1/"
