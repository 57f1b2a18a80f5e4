#!/usr/bin/env bash
# connections.sh CACHE: installs into the directory CACHE what e2e/connections needs beside Debian's
# packages: the community package, Kubernetes, Incus, and the root file system of its containers.
set -euo pipefail
cd "$(dirname "$0")/.."
cache=$1 dir=$1/connections
mkdir -p "$dir"

[ -x "$cache/community/bin/pip" ] || "$cache/reference/bin/python" -m venv "$cache/community"
"$cache/community/bin/pip" install -q --no-compile --disable-pip-version-check "ansible-core==$(scripts/core-release.sh)" 'ansible==12.*' 'cryptography<51'
scripts/kubernetes.sh "$cache/kubernetes"

# Incus is unpacked and not installed, because its source is not among those of the machine.
if [ ! -d "$dir/incus" ]; then
  apt=$dir/apt
  rm -rf "$apt"
  mkdir -p "$apt/lists/partial" "$apt/archives/partial"
  for suite in bookworm bookworm-backports; do
    echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] http://deb.debian.org/debian $suite main"
  done >"$apt/sources.list"
  options=(-qq -o "Dir::State::lists=$apt/lists" -o "Dir::Cache=$apt" -o "Dir::Etc::sourcelist=$apt/sources.list"
    -o Dir::Etc::sourceparts=- -o APT::Sandbox::User=root)
  apt-get "${options[@]}" update
  (cd "$apt" && apt-get "${options[@]}" download {incus-base,incus-client,libcowsql0,libraft0}/bookworm-backports)
  for package in "$apt"/*.deb; do
    dpkg -x "$package" "$apt/root"
  done
  mv "$apt/root" "$dir/incus"
  rm -rf "$apt"
fi

if [ ! -f "$dir/rootfs.tar" ]; then
  # shellcheck disable=SC2016 # mmdebstrap passes the root as $1
  mmdebstrap --quiet --variant=essential --include=python3,passwd,sudo --format=tar \
    --dpkgopt='path-exclude=/usr/share/doc/*' --dpkgopt='path-exclude=/usr/share/locale/*' \
    --customize-hook='chroot "$1" useradd --create-home app' \
    --customize-hook='printf "#!/bin/sh\nexec sleep infinity\n" >"$1/sbin/init" && chmod +x "$1/sbin/init"' \
    bookworm "$dir/rootfs.new" http://deb.debian.org/debian
  mv "$dir/rootfs.new" "$dir/rootfs.tar"
fi
