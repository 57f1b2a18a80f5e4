#!/usr/bin/env bash
# roles.sh DIR [NAME,VERSION...]: fetches public roles into DIR, unless they are there.
# The default is the four roles of bench/roles.yml.
set -euo pipefail
dir=$1
shift
[ $# -gt 0 ] || set -- geerlingguy.security,3.0.2 geerlingguy.nginx,3.3.1 geerlingguy.git,3.0.1 geerlingguy.pip,3.1.2
for role; do
  [ -d "$dir/${role%,*}" ] || timeout 60 "$VOLANT_ANSIBLE_CORE/bin/ansible-galaxy" role install -p "$dir" "$role"
done
