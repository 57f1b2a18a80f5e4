package sandbox

// AptSystem replaces the configuration of apt and dpkg, and leaves three installed packages in
// their database. That makes them fast, and independent of the machine.
const AptSystem = `arch=$(dpkg --print-architecture)
rm -rf /etc/apt /etc/dpkg/dpkg.cfg.d /var/lib/apt /var/cache/apt /var/lib/dpkg
mkdir -p /etc/apt/apt.conf.d /etc/apt/preferences.d /var/lib/apt/lists/partial /var/cache/apt/archives/partial /var/log/apt /var/lib/dpkg/info /var/lib/dpkg/updates
echo 'Dir::Cache::pkgcache ""; Dir::Cache::srcpkgcache ""; APT::Cache-Start 1000000; Acquire::Retries 0;' >/etc/apt/apt.conf.d/test
for name in dpkg python3-apt tar; do
	printf 'Package: %s\nEssential: yes\nStatus: install ok installed\nMaintainer: x\nArchitecture: %s\nVersion: 1.21\nDescription: x\n\n' $name $arch
	echo /. >/var/lib/dpkg/info/$name.list
done >/var/lib/dpkg/status
`

// RPMSystem builds a repository in /srv/rpm and installs some of its packages. Debian's rpm
// looks for its database in the home directory.
const RPMSystem = `rm -rf /var/lib/rpm /var/lib/dnf /etc/dnf /etc/yum.repos.d /srv/rpm
mkdir -p /var/lib/rpm /etc/yum.repos.d /srv/rpm
ln -s /var/lib/rpm ~/.rpmdb
cd /srv/rpm
build() { # NAME VERSION [PROVIDES]
	printf 'Name: %s\nVersion: %s\nRelease: 1\nSummary: a test\nLicense: none\nBuildArch: noarch\n%s\n%%description\nx\n%%files\n' $1 $2 "${3:+Provides: $3}" >x.spec
	rpmbuild -bb --quiet --define "_topdir $PWD/build" --define "_rpmdir $PWD/repo" x.spec
}
build lab-release 9 system-release
build lab-one 1.0 lab-capability
build lab.dot 1
build java-11-lab 11
build lab-old 1.0
for binding in dnf libdnf5 rpm; do build python3-$binding 1; done
rpm -i --nodeps repo/noarch/*.rpm
build lab-old 2.0
build lab-available 1.0
build lab-other 1.0
createrepo_c -q repo
printf '[lab]\nname=lab\nbaseurl=file:///srv/rpm/repo\ngpgcheck=0\n' >/etc/yum.repos.d/lab.repo
`
