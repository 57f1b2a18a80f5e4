#!/bin/sh
# The role expects the ipsec command, which Debian 13 no longer installs with strongswan.
apt-get install -qq --no-install-recommends strongswan-starter strongswan-charon libstrongswan-standard-plugins
