#!/bin/sh
# Makes the files of the host. It runs as root before each program.
set -e
rm -rf /srv/from /srv/to /home/deploy/in-home
chmod 755 /home/deploy # so that ops can work there
mkdir /srv/from /srv/to
cd /srv/from
for mode in 0600 0400 0640 0666 0755 4755; do
	echo "mode $mode" >$mode
	chown deploy: $mode
	chmod $mode $mode
done
echo root >only-root
chmod 600 only-root
ln -s 0600 link
ln -s nothing dangling
printf 'a\r\n\377\000' >binary
: >empty
for name in 'a b#c' 'grüße' "$(printf %0250d 0)"; do echo name >"$name"; done
install -o deploy -m 600 0600 /home/deploy/in-home
touch -d 2001-01-01 ./0*

for who in login root ops; do
	mkdir -m 777 /srv/to/$who
	cd /srv/to/$who
	for name in existing target followed hard; do
		echo old >$name
		chmod 664 $name
	done
	ln -s target link
	ln -s followed link-to-follow
	ln hard hard-too
	touch -d 2001-01-01 ./*
done
chown -hR deploy: /srv/to/login
chown -hR ops: /srv/to/ops
