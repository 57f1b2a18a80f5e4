#!/bin/sh
# realm.sh COMMAND...: runs a command beside sshd, a Kerberos realm and a software token. It is for
# root on a lab host, in new namespaces for processes, mounts and the network.
set -eu
mount -t tmpfs none /srv
cd /srv
ip link set lo up
echo "127.0.0.1 localhost $(hostname)
127.0.0.2 real.b.test web.a.test web.a.test." >hosts
printf 'nameserver 127.0.0.1\noptions edns0 trust-ad\n' >resolv.conf
printf 'passwd: files\ngroup: files\nshadow: files\nhosts: files dns\n' >nsswitch.conf
for file in hosts resolv.conf nsswitch.conf; do mount --bind $file /etc/$file; done

cat >krb5.conf <<END
[libdefaults]
default_realm = LAB.TEST
dns_canonicalize_hostname = false
dns_lookup_kdc = false
rdns = false
forwardable = true
[realms]
LAB.TEST = {
  kdc = 127.0.0.1
  database_name = /srv/principals
  key_stash_file = /srv/stash
}
END
export KRB5_CONFIG=/srv/krb5.conf KRB5_KDC_PROFILE=/srv/krb5.conf KRB5_KTNAME=/srv/keytab KRB5CCNAME=DIR:/srv/tickets
kdb5_util create -s -P master
for name in other root host/real.b.test; do
  kadmin.local addprinc -randkey $name
  kadmin.local ktadd -k keytab $name
done
krb5kdc
mkdir -p tickets
kinit -k other
kinit -k root
printf 'root@LAB.TEST\nother@LAB.TEST\n' >/root/.k5login

mkdir tokens
echo 'directories.tokendir = /srv/tokens' >softhsm.conf
export SOFTHSM2_CONF=/srv/softhsm.conf
openssl genpkey -algorithm RSA -out token.pem -quiet
softhsm2-util --init-token --free --label lab --pin right --so-pin other
softhsm2-util --import token.pem --token lab --label key --id 01 --pin right

for name in key ed25519; do ssh-keygen -q -t ed25519 -N '' -f $name; done
ssh-keygen -q -t ecdsa -N '' -f ecdsa
{ cat key.pub && ssh-keygen -y -f token.pem; } >authorized
for type in ed25519 ecdsa; do # ssh-keysign signs with these
  cp $type /etc/ssh/ssh_host_${type}_key
  cp $type.pub /etc/ssh/ssh_host_${type}_key.pub
  echo "* $(cat $type.pub)"
done >/etc/ssh/ssh_known_hosts
printf 'localhost root\n%s root\n' "$(hostname)" >/root/.shosts
echo root:right | chpasswd
printf 'auth required pam_unix.so\naccount required pam_unix.so\nsession required pam_permit.so\n' >/etc/pam.d/sshd
cat >sshd_config <<END
AuthorizedKeysFile /srv/authorized
ExposeAuthInfo yes
GSSAPIAuthentication yes
GSSAPIKeyExchange yes
GSSAPIStoreCredentialsOnRekey yes
GSSAPIStrictAcceptorCheck no
HostbasedAuthentication yes
HostbasedUsesNameFromPacketOnly yes
HostKey /srv/ed25519
HostKey /srv/ecdsa
IgnoreRhosts no
PasswordAuthentication no
PermitRootLogin yes
PermitTunnel yes
PerSourcePenalties no
PidFile none
StrictModes no
UsePAM yes
END
mkdir -p /run/sshd
/usr/sbin/sshd -f /srv/sshd_config -E /srv/sshd.log
"$@"
