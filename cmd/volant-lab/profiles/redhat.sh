# shellcheck shell=bash
# Sets Debian up like Red Hat Enterprise Linux 9. The programs are still Debian's, sssd does not
# run, and the PAM stack has no pam_sss.

# Facts name the distribution, so that roles and the package action choose dnf.
put 644 /usr/lib/os-release <<END
NAME="Red Hat Enterprise Linux"
ID="rhel"
ID_LIKE="fedora"
VERSION_ID="9.6"
PLATFORM_ID="platform:el9"
PRETTY_NAME="Red Hat Enterprise Linux 9.6 (imitated by volant-lab)"
END
echo 'Red Hat Enterprise Linux release 9.6 (Plow)' >/etc/redhat-release
rm /etc/debian_version
ln -sf bash /usr/bin/sh

# sshd: its unit, its PAM stack and the modes of its files. pam_selinux lacks env_params, which
# breaks logins under Debian's policy.
# Source: openela-main/openssh, branch el9: openssh.spec, sshd.pam, openssh-7.7p1-redhat.patch.
systemctl disable -q ssh.service
sed '/^Alias=/d' /usr/lib/systemd/system/ssh.service >/usr/lib/systemd/system/sshd.service
rm /usr/lib/systemd/system/ssh.{service,socket} /etc/init.d/ssh
systemctl enable -q sshd.service
put 600 /etc/ssh/sshd_config.d/50-redhat.conf <<END
Include /etc/crypto-policies/back-ends/opensshserver.config
SyslogFacility AUTHPRIV
UsePAM yes
PrintMotd no
END
chmod 600 /etc/ssh/sshd_config
chmod 700 /etc/ssh/sshd_config.d
put 644 /etc/pam.d/sshd <<END
auth     substack password-auth
account  required pam_nologin.so
account  include  password-auth
password include  password-auth
session  required pam_selinux.so close
session  required pam_loginuid.so
session  required pam_selinux.so open
session  optional pam_keyinit.so force revoke
session  include  password-auth
END

# PAM and the name service switch, with links into /etc/authselect.
# Source: authselect/authselect, profiles/sssd.
for stack in password-auth system-auth; do
  put 644 /etc/authselect/$stack <<END
auth     required   pam_env.so
auth     sufficient pam_unix.so nullok
auth     required   pam_deny.so
account  required   pam_unix.so
password sufficient pam_unix.so sha512 shadow nullok
password required   pam_deny.so
session  optional   pam_keyinit.so revoke
session  required   pam_limits.so
-session optional   pam_systemd.so
session  required   pam_unix.so
END
  ln -s /etc/authselect/$stack /etc/pam.d/$stack
done
put 644 /etc/authselect/nsswitch.conf <<END
passwd:    files sss systemd
group:     files sss systemd
shadow:    files
hosts:     files dns
netgroup:  sss files
automount: sss files
services:  sss files
END
ln -sf /etc/authselect/nsswitch.conf /etc/nsswitch.conf

# The DEFAULT cryptographic policy, in part.
# Source: fedora-crypto-policies, policies/DEFAULT.pol.
use_crypto_policy <<END
CipherString = @SECLEVEL=2:kEECDH:kRSA:kEDH:kPSK:kDHEPSK:kECDHEPSK:kRSAPSK:-aDSS:-3DES:!DES:!RC4:!RC2:!IDEA:-SEED:!eNULL:!aNULL:!MD5:-SHA384:-CAMELLIA:-ARIA:-AESCCM8
Ciphersuites = TLS_AES_256_GCM_SHA384:TLS_CHACHA20_POLY1305_SHA256:TLS_AES_128_GCM_SHA256:TLS_AES_128_CCM_SHA256
TLS.MinProtocol = TLSv1.2
TLS.MaxProtocol = TLSv1.3
DTLS.MinProtocol = DTLSv1.2
DTLS.MaxProtocol = DTLSv1.2
SignatureAlgorithms = ECDSA+SHA256:ECDSA+SHA384:ECDSA+SHA512:ed25519:ed448:rsa_pss_pss_sha256:rsa_pss_pss_sha384:rsa_pss_pss_sha512:rsa_pss_rsae_sha256:rsa_pss_rsae_sha384:rsa_pss_rsae_sha512:RSA+SHA256:RSA+SHA384:RSA+SHA512:ECDSA+SHA224:RSA+SHA224
END
echo 'RequiredRSASize 2048' | put 644 /etc/crypto-policies/back-ends/opensshserver.config
echo DEFAULT >/etc/crypto-policies/config

# sudo's path has no /usr/local, and it does not use a terminal of its own.
# Source: openela-main/sudo, branch el9: sudo.spec and sudoers.
groupadd --system wheel
put 440 /etc/sudoers <<END
Defaults !visiblepw
Defaults !use_pty
Defaults always_set_home
Defaults env_reset
Defaults secure_path = /sbin:/bin:/usr/sbin:/usr/bin
root ALL=(ALL) ALL
%wheel ALL=(ALL) ALL
#includedir /etc/sudoers.d
END
chmod 750 /etc/sudoers.d

# Modes that even the owner cannot write or read without a capability.
# Source: openela-main/filesystem, filesystem.spec; openela-main/setup, setup.spec.
chmod 550 /root
chmod 555 /boot /usr/bin /usr/sbin /usr/lib
chown root:root /etc/shadow /etc/gshadow
chmod 000 /etc/shadow /etc/gshadow

# NetworkManager owns the interface. firewalld's default zone admits SSH and DHCPv6 only, so UDP
# does not reach an agent. Source: firewalld/firewalld, config/zones/public.xml.
systemctl disable -q systemd-networkd.service systemd-networkd.socket
systemctl mask -q systemd-networkd.service systemd-networkd.socket
put 644 /etc/NetworkManager/NetworkManager.conf <<END
[main]
plugins=keyfile
no-auto-default=*

# The interface of a container is a veth, which udev's rules exclude.
[device-lab]
match-device=interface-name:host0
managed=1
END
systemctl enable -q NetworkManager.service firewalld.service
# Debian's SELinux policy, which the virtual machine enforces, makes firewalld's unit fail.
[ ! -d /etc/selinux/default ] || systemctl disable -q firewalld.service

use_rpm redhat-release 9.6 python3-dnf 4
