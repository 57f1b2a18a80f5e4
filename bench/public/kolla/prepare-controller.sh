#!/bin/sh
sed 's/^localhost .*/h1/' ansible/inventory/all-in-one >all-in-one
chmod 600 etc/kolla/passwords.yml
python -m kolla_ansible.cmd.genpwd -p etc/kolla/passwords.yml
