#!/bin/sh
# Makes the user of volant.service, and starts the new release of it where the old one runs.
[ -d /run/systemd/system ] || exit 0
systemd-sysusers volant.conf || exit 0
systemctl daemon-reload
[ ! -x /usr/sbin/policy-rc.d ] || /usr/sbin/policy-rc.d volant.service restart || [ $? != 101 ] || exit 0 # 101 forbids it
systemctl try-restart volant.service || echo "volant.service failed to restart; see journalctl -u volant" >&2
