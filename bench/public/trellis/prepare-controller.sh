#!/bin/sh
# The roles find variables beside the playbook, and authorize the key in the home directory.
cp "$PROJECT/playbook.yml" .
mkdir -p ~/.ssh
ssh-keygen -q -t ed25519 -N '' -f "$HOME/.ssh/id_ed25519"
