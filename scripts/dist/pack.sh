#!/usr/bin/env bash
# pack.sh PROGRAM GOARCH VERSION DIR: makes .deb, .rpm, .tar.gz and wheel of a program. Files get the time SOURCE_DATE_EPOCH. HELPER is as
# for scripts/install.sh. With SYSTEM=darwin, the program is for macOS and gets only .tar.gz and wheel. SIGNING_KEY names a file
# with a private OpenPGP key that signs .deb and .rpm; its passphrase is in NFPM_PASSPHRASE.
set -euo pipefail
program=$(realpath "$1") arch=$2 version=$3 out=$(realpath "$4") system=${SYSTEM:-linux}
HELPER=$(realpath "${HELPER:-$program}")
if [ -n "${SIGNING_KEY:-}" ]; then
  [ -f "$SIGNING_KEY" ] || { echo "volant: cannot sign with SIGNING_KEY: expected the path of a file" >&2; exit 1; }
  SIGNING_KEY=$(realpath -e "$SIGNING_KEY")
fi
cd "$(dirname "$0")/../.."
umask 022
export ARCH=$arch HELPER SOURCE_DATE_EPOCH LC_ALL=C TZ=UTC
# A commit after 1.2.3 is 1.2.4~dev20260102150405: newer than 1.2.3, older than 1.2.4~rc1 and 1.2.4.
PACKAGE_VERSION=$(sed -E 's/-devel$/~dev/; s/-rc\.([0-9]+)/~rc\1/; s/(~rc[0-9]+)\.0\.([0-9]{14})-[0-9a-f]+/\1.dev\2/
  s/-(0\.)?([0-9]{14})-[0-9a-f]+/~dev\2/' <<< "$version")
export PACKAGE_VERSION

tree=$(mktemp -d)
trap 'rm -rf "$tree"' EXIT
scripts/install.sh "$program" "$tree/usr"
scripts/dist/copyright.sh "$system" > "$tree/usr/share/doc/volant/copyright"
if [ "$system" = linux ]; then
  install -m 755 scripts/dist/*install.sh scripts/dist/*remove.sh "$tree/"
  install -D -m 644 contrib/volant-serve.service "$tree/usr/lib/systemd/system/volant.service"
  install -D -m 644 scripts/dist/sysusers.conf "$tree/usr/lib/sysusers.d/volant.conf"
  packagers=(deb rpm) target=$arch nfpm=$(scripts/dist/tool.sh nfpm)
else
  rm -r "$tree/usr/bin/volant-agent" "$tree/usr/share/man/man8"
  packagers=() target=$system-$arch
fi
find "$tree" -exec touch -h -d "@$SOURCE_DATE_EPOCH" {} +
config=$PWD/scripts/dist/nfpm.yaml
for packager in "${packagers[@]}"; do
  (cd "$tree" && "$nfpm" package --config "$config" --packager "$packager" --target "$out/" > /dev/null)
done
name=volant-$version-$system-$arch
sed -i 's,file:///usr/,&local/,' "$tree/usr/share/doc/volant/examples/volant-alerts.yml" # where the manual unpacks the archive
tar -C "$tree/usr" --sort=name --mtime="@$SOURCE_DATE_EPOCH" --owner=0 --group=0 --numeric-owner --transform "flags=r;s,^\.,$name," -cf - . | gzip -n9 > "$out/$name.tar.gz"
python3 scripts/dist/volant_wheel.py "$program" "$target" "$version" "$out" "$tree/usr/share/doc/volant/copyright" > /dev/null
