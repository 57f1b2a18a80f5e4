#!/bin/sh
# Builds the host and the project of TestFastPathsChangeNothing in /run/w. It runs in a new mount namespace, prints
# "ready", and keeps the namespace until its input ends.
set -eu
here=$(cd "$(dirname "$0")" && pwd)
mount -t tmpfs -o mode=755 none /run
mount -t tmpfs -o mode=755 none /var/lib
for dir in /etc /var/tmp; do
  mkdir -p /run/upper$dir /run/work$dir
  chmod --reference=$dir /run/upper$dir
  mount -t overlay -o lowerdir=$dir,upperdir=/run/upper$dir,workdir=/run/work$dir none $dir
done
umask 022
mkdir /run/w
cd /run/w
mkdir -p bin files path root project/library project/module_utils project/filter_plugins /etc/ansible/facts.d
cp "$here/probe.py" project/library
cp "$here/counter.py" project/filter_plugins

# put FILE LINE... replaces the contents of a file and keeps its inode and its modification time.
cat >bin/put <<'END'
#!/bin/sh
file=$1
shift
printf '%s\n' "$@" >"$file" && touch -d @1000000000 "$file"
END
chmod +x bin/put
bin/put bin/python '#!/bin/sh' 'exec /usr/bin/python3 "$@"'
chmod +x bin/python
bin/put project/module_utils/version.py 'VERSION = "one"'
bin/put project/source one
bin/put project/template.j2 'one {{ 1 + 1 }}'
bin/put project/vars.yml 'included: one'
/usr/bin/python3 -m venv --without-pip venv
ln -s "$(echo /run/w/venv/lib/python3*/site-packages)" site

sed -i 's,^\(root:[^:]*:0:0:[^:]*\):[^:]*,\1:/run/w/root,' /etc/passwd
echo 'app:x:54321:54321::/run/w/app:/bin/bash' >>/etc/passwd
echo 'app:*:1:::::' >>/etc/shadow
printf 'app:x:54321:\nextra:x:54322:\n' >>/etc/group
install -d -o app -g app app
chmod 777 files
printf '127.0.0.1 %s\n127.0.0.2 moving.test\n' "$(uname -n)" >>/etc/hosts
bin/put sudo.env PROBE_SUDO=one
echo 'Defaults env_file=/run/w/sudo.env' >/etc/sudoers.d/world
echo ready
cat >/dev/null
