#!/usr/bin/env bash
# packages.sh SET...: installs the missing Debian packages of the named sets, or of all, and prints which. Without root or apt it
# prints what is missing and succeeds: tests that need those packages report a skip.
set -euo pipefail
declare -A sets=(
  [python]="python3 python3-venv"
  [lint]="git shellcheck"
  [test]="acl bzip2 cron curl debconf dpkg-dev e2fsprogs git git-lfs gnupg iproute2 jq libcap2-bin libnss-systemd locales nftables openssh-client
    openssl postgresql procps python3-apt python3-packaging rsync slapd sudo tzdata unzip xz-utils zstd"
  [browser]="chromium-headless-shell fonts-dejavu-core"
  [system]="createrepo-c debian-archive-keyring debootstrap gcc libc6-dev mmdebstrap prometheus prometheus-alertmanager prometheus-node-exporter
    python3-dnf rpm strace systemd-container tinyproxy-bin xauth"
  [services]="bindfs samba-ad-dc samba-ad-provision victoria-metrics"
  [arm]="cpio debian-archive-keyring openssh-client qemu-system-arm qemu-user-static xz-utils"
  [release]="pgbouncer"
  [image]="buildah debian-archive-keyring jq mmdebstrap"
  [podman]="podman runc"
  [connections]="buildah containerd lxd lxd-client mmdebstrap podman runc"
  [tools]="packer"
  [npm]="npm"
  [vm]="e2fsprogs qemu-system-x86"
)
if [ "${1-}" = all ]; then
  unset 'sets[npm]' # It conflicts with other builds of Node.js, so scripts/axe.sh asks for it only if there is no npm.
  set -- "${!sets[@]}"
fi
wanted=()
for set; do
  # shellcheck disable=SC2206 # a list of words
  wanted+=(${sets[$set]:?unknown set of packages})
done
if ! command -v apt-get >/dev/null; then
  echo "packages: no apt-get; install the equivalents of these Debian packages: ${wanted[*]}" >&2
  exit 0
fi
missing=()
for package in "${wanted[@]}"; do
  [ "$package" != runc ] || ! command -v runc >/dev/null || continue # apt would remove Docker's own build of it
  [ "$(dpkg-query -W -f '${db:Status-Status}' "$package" 2>/dev/null)" = installed ] || missing+=("$package")
done
[ ${#missing[@]} -gt 0 ] || exit 0
if [ "$(id -u)" != 0 ]; then
  echo "packages: run as root to install the missing packages: ${missing[*]}" >&2
  exit 0
fi

# Targets that run side by side take turns, so that none removes the policy while another needs it.
exec 9<"$0"
flock 9

echo "packages: installing ${missing[*]}"
log=$(mktemp)
remove=("$log")
trap 'rm -f "${remove[@]}"' EXIT
# Tests start their own servers, so the packages must not start theirs.
policy=/usr/sbin/policy-rc.d
if [ ! -e $policy ]; then
  remove+=("$policy")
  printf '#!/bin/sh\nexit 101\n' >$policy
  chmod +x $policy
fi
export DEBIAN_FRONTEND=noninteractive
apt-get update -q >"$log" 2>&1 || true # an unrelated repository may be unreachable
apt-get install -qy --no-install-recommends -o DPkg::Lock::Timeout=300 "${missing[@]}" >>"$log" 2>&1 9<&- || {
  tail -n 20 "$log" >&2
  echo "packages: installation failed" >&2
  exit 1
}
