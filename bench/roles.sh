#!/usr/bin/env bash
# roles.sh DIR: fetches the four public roles of bench/roles.yml into DIR, unless they are there.
set -euo pipefail
[ -d "$1/geerlingguy.pip" ] || timeout 60 "$VOLANT_ANSIBLE_CORE/bin/ansible-galaxy" role install -p "$1" \
  geerlingguy.security,3.0.2 geerlingguy.nginx,3.3.1 geerlingguy.git,3.0.1 geerlingguy.pip,3.1.2
