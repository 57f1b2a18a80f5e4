#!/usr/bin/env bash
# prepare.sh VOLANT FORM ROUNDS INVENTORY DIR writes the project of a form, whose site.yml has the
# form's tasks ROUNDS times.
set -euo pipefail
volant=$1 form=$2 rounds=$3 inventory=$(realpath "$4") dir=$5
forms=$(dirname "$(realpath "$0")")
[ -f "$forms/$form.yml" ] || { echo "growth: unknown form $form" >&2 && exit 2; }
mkdir -p "$dir"
cd "$dir"
cp "$forms"/project/*.{yml,j2} .
echo benchmark >password
{
  sed '/^  tasks:/q' "$forms/$form.yml"
  for _ in $(seq "$rounds"); do
    sed '1,/^  tasks:/d' "$forms/$form.yml"
  done
} >site.yml

case $form in
python) cp -r "$forms/project/filter_plugins" . ;;
vault) "$volant" vault encrypt_string --vault-password-file password --name secret text >secret.yml </dev/null ;;
labels) mkdir -p group_vars && echo 'label: "{{ inventory_hostname }}:{{ ansible_port }}"' >group_vars/all.yml ;;
hostvars)
  mkdir -p host_vars
  grep -oE '^[sh][0-9]+' "$inventory" | while read -r host; do
    echo "rack: rack-$host" >"host_vars/$host.yml"
  done
  ;;
esac
