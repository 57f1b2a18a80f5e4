#!/usr/bin/env bash
# isolate.sh COMMAND...: runs tests with an empty home directory and without the user's Ansible, Python and SSH settings. For root,
# /etc, /var/lib and the real home directory are read-only as well, so a test that writes there fails.
set -euo pipefail
lab_cache=/var/cache/volant-lab
if [ "${1-}" = --mount ]; then # the second stage, in a new mount namespace
  shift
  # Go cannot install a tool, such as the packager, unless it can save its checksum database.
  go_caches=("$GOCACHE" "$GOMODCACHE" "${GOPATH%%:*}/pkg/sumdb")
  mkdir -p "${go_caches[@]}"
  for dir in /etc /var/lib ~root; do
    mount --rbind "$dir" "$dir"
    mount -o remount,bind,ro "$dir"
  done
  for dir in /etc/ansible /var/lib/volant /var/lib/volant-agent; do # what this machine's own Ansible and Volant use
    [ ! -d $dir ] || mount -t tmpfs -o ro,mode=755 hidden $dir
  done
  for dir in "$PWD" "${go_caches[@]}" "${TMPDIR:-/tmp}"; do # may be below one of those
    if [ ! -w "$dir" ]; then
      mount --rbind "$dir" "$dir"
      mount -o remount,bind,rw "$dir"
    fi
  done
  cd "$PWD"
  exec "$@"
fi
[[ ${HOME-} != */volant-home.?????? ]] || exec "$@" # already isolated

# Go, pip and pyenv keep their caches and registry settings.
for name in GOCACHE GOMODCACHE GOPATH GOENV; do export "$name=$(go env "$name")"; done
for file in "${XDG_CONFIG_HOME:-$HOME/.config}/pip/pip.conf" "$HOME/.pip/pip.conf"; do
  [ ! -f "$file" ] || export PIP_CONFIG_FILE=${PIP_CONFIG_FILE:-$file}
done
[ ! -d "$HOME/.pyenv" ] || export PYENV_ROOT=${PYENV_ROOT:-$HOME/.pyenv}
# Tests must not depend on the user's version manager, and agents treat its shims as wrappers.
# Each call of pip would also start rustup's rustc, to ask for its version.
PATH=$(tr : '\n' <<<"$PATH" | grep -vE '/shims$|/\.cargo/bin$' | paste -sd:)
unset "${!ANSIBLE_@}" "${!PYTHON@}" "${!XDG_@}" SSH_AUTH_SOCK
# Go's test cache depends on the value of HOME, so a checkout uses the same name whenever it is
# free.
HOME=${TMPDIR:-/tmp}/volant-home.$(cksum <<<"$UID $PWD" | awk '{ printf "%06d", $1 % 1000000 }')
mkdir -m 700 "$HOME" 2>/dev/null || HOME=$(mktemp -d "${TMPDIR:-/tmp}/volant-home.XXXXXX")
trap 'rm -rf "$HOME"' EXIT
export HOME
if [ "$(id -u)" != 0 ]; then
  "$@"
  exit
fi
mkdir -p $lab_cache "$HOME/.cache"
ln -s $lab_cache "$HOME/.cache/volant-lab"
if unshare --mount true 2>/dev/null; then
  unshare --mount "$0" --mount "$@"
else
  echo "isolate: mount namespaces are not available, so /etc, /var/lib and the home directory stay writable" >&2
  "$@"
fi
