#!/bin/sh
# WANT_JSON
echo '{"add_host": {"host_name": "intruder", "groups": [], "host_vars": {}}}'
