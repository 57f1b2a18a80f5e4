#!/usr/bin/busybox sh
# shellcheck shell=sh
# The first process of the emulated machine: accounts, network and Dropbear.
set -e
/usr/bin/busybox --install -s /usr/bin
export PATH=/usr/sbin:/usr/bin
mkdir -p /proc /sys /dev /run /tmp /var/tmp /var/lib /root /etc/dropbear /home/deploy/.ssh
mount -t proc proc /proc
mount -t sysfs sysfs /sys
mount -t devtmpfs dev /dev
mkdir /dev/pts
mount -t devpts pts /dev/pts
chmod 1777 /tmp /var/tmp
for driver in /drivers/*.ko; do insmod "$driver"; done
hostname arm
ip link set lo up
ip link set eth0 up
ip address add 10.0.2.15/24 dev eth0

echo '127.0.0.1 localhost arm' >/etc/hosts
printf '%s\n' root:x:0:0::/root:/bin/sh deploy:x:1000:1000::/home/deploy:/bin/sh high:x:3000000000:3000000000::/tmp:/bin/sh >/etc/passwd
printf '%s\n' root:x:0: deploy:x:1000: high:x:3000000000: >/etc/group
printf '%s required pam_permit.so\n' auth account session >/etc/pam.d/sudo
echo 'deploy ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers
chmod 440 /etc/sudoers
cp /id.pub /home/deploy/.ssh/authorized_keys
chown -R deploy:deploy /home/deploy

# Discovery does not find this name, so a task that does not name it can only run natively.
mv "$(readlink -f /usr/bin/python3)" /usr/bin/hidden-python
rm /usr/bin/python3

dropbearkey -t ed25519 -f /etc/dropbear/dropbear_ed25519_host_key
dropbear -E
echo 'machine is ready'
exec sleep 86400
