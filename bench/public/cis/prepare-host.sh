#!/bin/sh
# The role requires a root password, and packages of a standard Debian installation.
echo "root:$(head -c 18 /dev/urandom | base64)" | chpasswd
apt-get install -qq --no-install-recommends cron procps
