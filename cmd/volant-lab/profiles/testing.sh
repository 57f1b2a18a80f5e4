# shellcheck shell=bash
# Sets Debian testing up with the programs that new distributions use in place of the traditional
# ones: dnf5, rpm 6, sudo-rs and uutils.

# Facts name Fedora, so that roles and the package action choose dnf5.
put 644 /usr/lib/os-release <<END
NAME="Fedora Linux"
ID=fedora
VERSION_ID=44
PRETTY_NAME="Fedora Linux 44 (imitated by volant-lab)"
END
echo 'Fedora release 44 (Forty Four)' >/etc/redhat-release
rm /etc/debian_version
ln -s dnf5 /usr/bin/dnf

# Debian enables the plugin that keeps each installed package in a repository. Fedora does not.
sed -i 's/^enabled *=.*/enabled = false/' /etc/dnf/libdnf5-plugins/local.conf

use_sudo_rs

# uutils replaces each core utility that it has. The original gets the prefix gnu.
for program in $(dpkg-query --listfiles coreutils | grep -E '^/usr/s?bin/'); do
  name=${program##*/}
  if [ -e "/usr/lib/cargo/bin/coreutils/$name" ]; then
    cp --no-dereference "$program" "${program%/*}/gnu$name"
    ln -sf "/usr/lib/cargo/bin/coreutils/$name" "$program"
  fi
done

use_rpm fedora-release 44 python3-libdnf5 5
