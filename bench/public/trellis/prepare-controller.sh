#!/bin/sh
# The roles from Galaxy only have to exist. The role users authorizes the key in the home directory.
for role in composer logrotate msmtp ntp swapfile; do mkdir -p vendor/roles/$role; done
mkdir -p ~/.ssh
ssh-keygen -q -t ed25519 -N '' -f "$HOME/.ssh/id_ed25519"
