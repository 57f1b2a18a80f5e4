# shellcheck shell=bash
# Functions for the scripts of the profiles. Each script runs once, as root, in a chroot of the
# image that has the profile's packages. A source such as openela-main/openssh is on GitHub.
set -euo pipefail
umask 022

# put MODE FILE writes standard input to a file.
put() {
  mkdir -p "$(dirname "$2")"
  rm -f "$2"
  cat >"$2"
  chmod "$1" "$2"
}

# use_crypto_policy makes OpenSSL read the system-wide policy, whose content is standard input.
# Source: RHEL 9 STIG, RHEL-09-672035.
use_crypto_policy() {
  put 644 /etc/crypto-policies/back-ends/opensslcnf.config
  mkdir -p /etc/pki/tls
  sed '/^\[openssl_init\]/a ssl_conf = ssl_module' /etc/ssl/openssl.cnf >/etc/pki/tls/openssl.cnf
  cat >>/etc/pki/tls/openssl.cnf <<END

[ssl_module]
system_default = crypto_policy

[crypto_policy]
.include = /etc/crypto-policies/back-ends/opensslcnf.config
END
  ln -sf /etc/pki/tls/openssl.cnf /etc/ssl/openssl.cnf
}

# build_rpm NAME VERSION [TAG] builds a package that has a configuration file and a data file.
build_rpm() {
  put 644 /tmp/rpm/lab.spec <<END
Name: $1
Version: $2
Release: 1
Summary: A package of volant-lab
License: none
BuildArch: noarch
${3-}
%description
A package of volant-lab.
%install
mkdir -p %{buildroot}/etc %{buildroot}/usr/share/$1
echo 'version = $2' >%{buildroot}/etc/$1.conf
echo $2 >%{buildroot}/usr/share/$1/version
%files
%config(noreplace) /etc/$1.conf
/usr/share/$1
END
  rpmbuild -bb --quiet --define '_topdir /tmp/rpm' --define '_rpmdir /srv/rpm' \
    --define '__os_install_post %{nil}' /tmp/rpm/lab.spec
}

# use_rpm RELEASE VERSION BINDINGS VERSION makes rpm the package manager, with a repository in
# /srv/rpm. The arguments name the packages of the distribution and of dnf's Python bindings.
use_rpm() {
  # rpm has one database for all users. Debian's keeps one in each home directory.
  sed -i 's,^%_dbpath\b.*,%_dbpath /var/lib/rpm,' /usr/lib/rpm/macros
  rm -rf /var/lib/rpm /root/.rpmdb
  mkdir -p /var/lib/rpm /srv/rpm

  # lab-tool 1.0 is installed and has an update. lab-app, which needs lab-lib, is not installed.
  build_rpm "$1" "$2" "Provides: system-release, system-release(releasever) = ${2%%.*}, /bin/sh"
  build_rpm "$3" "$4"
  build_rpm lab-tool 1.0
  rpm --install --nodeps /srv/rpm/noarch/*.rpm
  build_rpm lab-tool 2.0
  build_rpm lab-lib 1.0
  build_rpm lab-app 1.0 'Requires: lab-lib'
  build_rpm lab-app 2.0 'Requires: lab-lib'
  createrepo_c --quiet /srv/rpm
  rm -r /tmp/rpm
  put 644 /etc/yum.repos.d/lab.repo <<END
[lab]
name=volant-lab
baseurl=file:///srv/rpm
gpgcheck=0
END

  # apt and dpkg are hidden. lab-install brings them back while it installs Debian packages.
  put 755 /usr/local/sbin/lab-install <<'END'
#!/bin/sh
# lab-install PACKAGE... installs Debian packages.
hidden=/usr/lib/volant-lab
programs=$(ls $hidden/bin)
for program in $programs; do ln -s "$hidden/bin/$program" /usr/bin; done
ln -s $hidden/dpkg /var/lib/dpkg
apt-get update -qq && DEBIAN_FRONTEND=noninteractive apt-get install -qqy --no-install-recommends "$@"
code=$?
for program in $programs; do rm "/usr/bin/$program"; done
rm /var/lib/dpkg
exit $code
END
  mkdir -p /usr/lib/volant-lab/bin
  mv /usr/bin/{apt,apt-*,dpkg,dpkg-*} /usr/lib/volant-lab/bin
  mv /var/lib/dpkg /usr/lib/volant-lab
}

# use_sudo_rs makes sudo-rs the host's sudo, and renames the original to sudo.ws, as Ubuntu does.
# Source: https://www.turbogeek.co.uk/rust-coreutils-sudo-rs-ubuntu-26-04/
use_sudo_rs() {
  local program
  for program in /usr/bin/sudo /usr/sbin/visudo; do
    dpkg-divert --quiet --local --rename --divert $program.ws --add $program
    ln -s "/usr/lib/cargo/bin/${program##*/}" $program
  done
}
