#!/bin/sh
# What the roles expect of an Ubuntu server: mkpasswd, all host keys and an authentication log.
apt-get install -qq --no-install-recommends whois
ssh-keygen -A
touch /var/log/auth.log
