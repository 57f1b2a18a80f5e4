#!/bin/sh
# trusted.sh defines the check of root's copy that precedes running it.
#
# shellcheck disable=SC2012 # ls shows type, mode and owner on every system

# only_root_writes PROGRAM tells whether the program, its bin directory and the directory
# around that belong to root, are not links and cannot be written by others.
only_root_writes() {
  for copy_part in "${1%/*/*}" "${1%/*}" "$1"; do
    ls -ldn "$copy_part" 2> /dev/null | {
      read -r copy_mode _ copy_owner _ && case $copy_owner:$copy_mode in
        0:[d-]????-??-*) ;;
        *) false;;
      esac
    } || return 1
  done
}

# untrusted_link HOME tells whether the program of an agent home is a link to a copy that
# others than root could have written. It sets copy to the path of that copy.
untrusted_link() {
  copy=$1/bin/$(readlink "$1/bin/volant-agent")
  [ -L "$copy" ] && copy=$(readlink "$copy") && ! only_root_writes "$copy"
}
