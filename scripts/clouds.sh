#!/usr/bin/env bash
# clouds.sh REFERENCE DIR: installs the collections that have inventory plugins in DIR/collections,
# and the libraries of six clouds in DIR/python, once.
set -euo pipefail
reference=$1 dir=$2
"$(dirname "$0")/collections.sh" "$reference" "$dir/collections" \
  amazon/aws awx/awx azure/azcollection cisco/{aci,meraki} cloudscale_ch/cloud \
  community/{aws,digitalocean,dns,docker,general,hrobot,library_inventory_filtering_v1,libvirt,proxmox,vmware,zabbix} \
  containers/podman dellemc/openmanage google/cloud hetzner/hcloud infoblox/nios_modules kubernetes/core kubevirt/core \
  microsoft/ad netbox/netbox ngine_io/cloudstack openstack/cloud ovirt/ovirt telekom_mms/icinga_director \
  theforeman/foreman vmware/vmware vultr/cloud

# Azure's plugin imports nearly all the libraries that its collection pins.
azure=$dir/collections/ansible_collections/azure/azcollection/requirements.txt
libraries=(boto3==1.45.12 google-auth==2.41.1 pytz==2025.2 requests==2.34.2)
contents=$(cat "$azure" && echo "${libraries[*]}")
[ "$(cat "$dir/python/contents" 2>/dev/null)" != "$contents" ] || exit 0
echo "clouds: installing the libraries in $dir/python"
rm -rf "$dir/python"
"$reference/bin/pip" install -q --disable-pip-version-check --no-compile --target "$dir/python" \
  -r "$azure" 'cryptography<51' "${libraries[@]}"
echo "$contents" >"$dir/python/contents"
