#!/bin/sh
# install.sh puts the agent on this host, and has it call the server. It is a function, so that
# a download that breaks off does nothing.
#
# Replaced before it is sent: ADDRESS, the relay's; TOKEN; PIN, the digest of its key for curl; JOIN,
# what the agent needs to know.
main() {
  set -eu
  case $(uname -sm) in
    'Linux x86_64') arch=amd64 ;;
    'Linux aarch64') arch=arm64 ;;
    'Linux armv'[678]l) arch=arm ;;
    *) echo "There is no agent for $(uname -sm). It runs on Linux, on amd64, arm64 and ARMv6 or newer." >&2; exit 1 ;;
  esac
  dir=$(mktemp -d /var/tmp/volant.XXXXXX)
  trap 'rm -rf "$dir"' EXIT
  printf 'url="https://ADDRESS/enrol/TOKEN/%s"' "$arch" | curl -fsSk --retry 3 --pinnedpubkey 'PIN' -K - -o "$dir/agent.gz" || {
    echo "Downloading the agent for $arch failed. Status 404 means that the server was built without it: use a release package, or make build AGENTS='amd64 arm64 arm'." >&2
    exit 1
  }
  gzip -dc "$dir/agent.gz" > "$dir/volant-agent"
  chmod 755 "$dir/volant-agent"
  printf '%s\n' 'JOIN' | "$dir/volant-agent" join
}
main
