#!/usr/bin/env bash
# sandbox.sh BIN COMMAND...: runs a command on the machine that the archives describe. It is the
# user nobody on server.example.com, with an empty /srv, a minimal /etc and a private network. BIN
# is /srv/bin, and VOLANT_ANSIBLE_CORE is /srv/ansible. All processes end with the command.
# Stored data has absolute paths, user IDs, ports and the machine ID, so it is written and opened
# here. The script needs iproute2 and user namespaces.
set -euo pipefail
PATH=$PATH:/usr/sbin:/sbin

if [ "$1" != --inside ]; then
  exec unshare --map-root-user --uts --mount --net --pid --fork --kill-child --mount-proc \
    "$0" --inside "$@"
fi
bin=$2
shift 2

hostname server.example.com
ip link set lo up

# The directories are prepared in /run, because the programs may be below the real /srv.
mount -t tmpfs tmpfs /run
mkdir /run/srv /run/etc
mount -t tmpfs -o mode=755 tmpfs /run/srv
mkdir /run/srv/{bin,ansible,home,tmp}
mount --rbind "$bin" /run/srv/bin
mount --rbind "$VOLANT_ANSIBLE_CORE" /run/srv/ansible

[ ! -d /etc/alternatives ] || cp -R /etc/alternatives /run/etc
[ ! -f /etc/ld.so.cache ] || cp /etc/ld.so.cache /run/etc
echo 0123456789abcdef0123456789abcdef >/run/etc/machine-id
echo 'nobody:x:65534:65534::/srv/home:/bin/sh' >/run/etc/passwd
echo 'nogroup:x:65534:' >/run/etc/group
echo '127.0.0.1 localhost server.example.com' >/run/etc/hosts

mount --rbind /run/srv /srv
mount --bind /run/etc /etc
mount -t tmpfs tmpfs /var/tmp
mount -t tmpfs tmpfs /var/lib

# This shell stays as process 1, which collects the agents that have ended.
umask 022
unshare --map-user=65534 --map-group=65534 env -i "PATH=/srv/bin:/usr/bin:/bin" HOME=/srv/home \
  USER=nobody TMPDIR=/srv/tmp LANG=C.UTF-8 TZ=UTC VOLANT_BIN=/srv/bin \
  VOLANT_ANSIBLE_CORE=/srv/ansible "$@"
exit
