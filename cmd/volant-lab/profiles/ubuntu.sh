# shellcheck shell=bash
# Sets Debian up like a cloud image of Ubuntu Server 26.04, with Debian's older version of
# sudo-rs. apt still uses Debian's archive. The profile testing has uutils.

put 644 /usr/lib/os-release <<END
NAME="Ubuntu"
ID=ubuntu
ID_LIKE=debian
VERSION_ID="26.04"
VERSION_CODENAME=resolute
UBUNTU_CODENAME=resolute
PRETTY_NAME="Ubuntu 26.04 LTS (imitated by volant-lab)"
END

# needrestart restarts services after each run of apt, without asking.
# Source: https://discourse.ubuntu.com/t/44671
put 644 /etc/needrestart/conf.d/ubuntu.conf <<'END'
$nrconf{restart} = 'a';
END

# A socket starts sshd. Source: https://discourse.ubuntu.com/t/30189
systemctl disable -q ssh.service
systemctl enable -q ssh.socket

# Unlike Ubuntu's sshd, Debian's loses that socket at SIGHUP and exits, so a reload restarts it.
put 644 /etc/systemd/system/ssh.service.d/reload.conf <<END
[Service]
ExecReload=
ExecReload=/usr/sbin/sshd -t
ExecReload=/usr/bin/systemctl --no-block restart ssh.service
END

# The package lock is busy after each boot, as while unattended-upgrades runs. Stop or restart the
# unit to release or take the lock. Source: ansible/ansible, issue 51663.
put 755 /usr/local/sbin/hold-package-lock <<'END'
#!/usr/bin/python3
import fcntl
import time

with open("/var/lib/dpkg/lock-frontend", "w") as lock:
    fcntl.lockf(lock, fcntl.LOCK_EX)
    time.sleep(15)
END
put 644 /etc/systemd/system/package-lock.service <<END
[Unit]
Description=Hold the lock of dpkg for 15 seconds

[Service]
ExecStart=/usr/local/sbin/hold-package-lock

[Install]
WantedBy=multi-user.target
END
systemctl enable -q package-lock.service

# cloud-init runs at a boot that finds user-data and meta-data in /var/lib/cloud/seed/nocloud. It
# looks only for local data sources, and leaves the lab's network, keys and users as they are.
put 644 /etc/cloud/cloud.cfg.d/99-volant-lab.cfg <<END
datasource_list: [NoCloud, ConfigDrive]
network: {config: disabled}
preserve_hostname: true
manage_etc_hosts: false
ssh_deletekeys: false
ssh_genkeytypes: [ed25519]
disable_root: false
users: []
apt: {preserve_sources_list: true}
growpart: {mode: "off"}
resize_rootfs: false
locale: false
END

# udevd does not run in a container, and netplan apply fails if it cannot reload it.
put 755 /usr/local/bin/udevadm <<'END'
#!/bin/sh
case $1 in
  control | trigger) exit 0;;
esac
exec /usr/bin/udevadm "$@"
END

use_sudo_rs
