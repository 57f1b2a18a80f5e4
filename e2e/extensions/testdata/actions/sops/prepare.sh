# Encrypts the project's secrets with a new key, in the place where sops looks for it.
mkdir -p ~/.config/sops/age group_vars roles/app/files roles/app/vars
age-keygen -o ~/.config/sops/age/keys.txt 2>/dev/null
echo "creation_rules: [{age: $(age-keygen -y ~/.config/sops/age/keys.txt)}]" >.sops.yaml
encrypt() {
  echo "$2" >"$1"
  sops encrypt --in-place "$1"
}
encrypt group_vars/all.sops.yml 'group_secret: from the group'
encrypt roles/app/files/token.sops.txt 'from the role'
encrypt token.sops.txt 'from the playbook'
encrypt roles/app/vars/secrets.sops.yml '{loaded: from load_vars, expression: "{{ inventory_hostname }}"}'
