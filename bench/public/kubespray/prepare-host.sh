#!/bin/sh
# The roles expect ping, sysctl and a name server.
apt-get install -qq --no-install-recommends iputils-ping procps
echo 'nameserver 127.0.0.1' >/etc/resolv.conf
