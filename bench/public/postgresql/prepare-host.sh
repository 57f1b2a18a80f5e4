#!/bin/sh
# The role generates the locale of its databases only after the server has started, which then
# does not know it.
apt-get install -qq --no-install-recommends locales
echo 'en_US.UTF-8 UTF-8' >>/etc/locale.gen
locale-gen
