#!/bin/sh
# The role writes to /etc/modprobe.d, and installs auditd, which cannot start in a container.
apt-get install -qq --no-install-recommends kmod
systemctl mask --quiet auditd.service audit-rules.service
