#!/bin/sh
# Ends the server with the last package: apt says remove, rpm 0.
case $1 in remove | 0) [ -d /run/systemd/system ] || exit 0 ;; *) exit 0 ;; esac
[ ! -x /usr/sbin/policy-rc.d ] || /usr/sbin/policy-rc.d volant.service stop || [ $? != 101 ] || exec systemctl disable -q volant.service # 101 forbids it
systemctl disable -q --now volant.service
