#!/usr/bin/env bash
# image.sh DIR ARCH KERNEL: builds a small Debian system of the architecture ARCH from packages, with the kernel that the
# metapackage KERNEL depends on. It writes DIR/vmlinuz, DIR/kernel.cpio (network drivers) and DIR/root.cpio (user space).
# The packages are only unpacked, and apt's state is private, so no foreign program runs and the machine's dpkg is untouched.
set -euo pipefail
umask 022
dir=$1 arch=$2 kernel=$3
work=$dir/work
rm -rf "$work"
mkdir -p "$work"/{lists/partial,cache/archives/partial,sources,kernel,drivers/drivers,root/usr/{bin,sbin,lib}}
cd "$work"
touch status
echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] http://deb.debian.org/debian trixie main" >sources.list
options=(-o "APT::Architecture=$arch" -o "APT::Architectures=$arch" -o APT::Sandbox::User=root -o Acquire::Languages=none
  -o "Dir::State=$work" -o "Dir::State::status=$work/status" -o "Dir::Cache=$work/cache"
  -o "Dir::Etc::SourceList=$work/sources.list" -o "Dir::Etc::SourceParts=$work/sources")
# Hooks of the machine's configuration, such as those of container images, would clean the machine's own cache.
printf '#clear APT::Update::%s;\n' Post-Invoke Post-Invoke-Success >apt.conf
options+=(-c "$work/apt.conf")
apt-get -qq "${options[@]}" update --error-on=any
apt-get -qq "${options[@]}" install --download-only --no-install-recommends busybox dropbear-bin sudo python3
apt-get -qq "${options[@]}" download "$(apt-cache "${options[@]}" depends "$kernel" | awk '/Depends: linux-image/ { print $2 }')"

drivers=(virtio_mmio failover net_failover virtio_net)
dpkg-deb --fsys-tarfile linux-image-*.deb | tar -x -C kernel --wildcards './boot/vmlinuz-*' '*/virtio_*.ko*' '*failover.ko*'
for i in "${!drivers[@]}"; do # numbered in the order of loading; one that is built in has no file
  find kernel -name "${drivers[i]}.ko.xz" -exec xz -dc {} + >"drivers/drivers/$i.ko"
done
find drivers -type f -empty -delete

ln -s usr/bin usr/sbin usr/lib root/
for package in cache/archives/*.deb; do
  dpkg-deb --fsys-tarfile "$package" | tar -xp -C root --keep-directory-symlink --exclude=./usr/share/{doc,locale,man}
done

archive() { (cd "$1" && find . | cpio --quiet -o -H newc -R 0:0); }
cp kernel/boot/vmlinuz-* "$dir/vmlinuz"
archive drivers >"$dir/kernel.cpio"
archive root >root.cpio
mv root.cpio "$dir/root.cpio" # last: its presence marks a complete image
rm -rf "$work"
