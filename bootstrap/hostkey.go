package bootstrap

import (
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"slices"
	"strings"

	"volant/bootstrap/knownhosts"

	"golang.org/x/crypto/ssh"
)

// hostKeyCheck decides about one host's key and remembers what it saw.
type hostKeyCheck struct {
	s        *settings
	shared   *Shared
	log      *slog.Logger
	seen     ssh.PublicKey
	verified bool // known and unchanged
	changed  bool // differs from the known one, or revoked, accepted all the same
}

// name is what to look up in known_hosts.
func (c *hostKeyCheck) name() string {
	if c.s.keyAlias != "" {
		return knownhosts.Name(c.s.keyAlias, 22)
	}
	return knownhosts.Name(c.s.hostName, c.s.port)
}

func (c *hostKeyCheck) files() []string {
	return slices.Concat(c.s.knownHosts, c.s.otherKnownHosts)
}

// algorithms orders the host's possible keys so that one we know is asked for first.
func (c *hostKeyCheck) algorithms() []string {
	types, authority := c.shared.known.Lookup(c.files(), c.name()).Types()
	if len(types) == 0 && !authority {
		types, authority = c.withoutPort().Types()
	}
	return c.s.offer.hostKeyOrder(types, authority)
}

// withoutPort is what is known of the name alone: a key of the machine serves for
// its other ports, too.
func (c *hostKeyCheck) withoutPort() knownhosts.Host {
	if c.s.keyAlias != "" || c.s.port == 22 {
		return knownhosts.Host{}
	}
	return c.shared.known.Lookup(c.files(), knownhosts.Name(c.s.hostName, 22))
}

func (c *hostKeyCheck) callback(_ string, remote net.Addr, key ssh.PublicKey) error {
	c.seen = key
	if c.s.trustLoopback && c.s.keyAlias == "" && loopback(remote) {
		return nil
	}
	if bits := rsaBits(key); bits > 0 && bits < c.s.minRSA {
		return viaSSH(KindHostKey, nil, "Bad server host key: Invalid key length")
	}
	host := c.shared.known.Lookup(c.files(), c.name())
	status, entry := host.Check(key)
	cert, certified := key.(*ssh.Certificate)
	if certified && status == knownhosts.Known {
		if err := c.certificate(cert); err != nil {
			return viaSSH(KindHostKey, err, "Host key verification failed.\r\n%v", err)
		}
	}
	if certified && status == knownhosts.Unknown { // a certificate of nobody we know is as good as its plain key
		key, c.seen = cert.Key, cert.Key
		status, entry = host.Check(key)
	}
	if status == knownhosts.Unknown {
		if s, _ := c.withoutPort().Check(key); s == knownhosts.Known {
			status = s
		}
	}
	switch status {
	case knownhosts.Known:
		c.verified = true
		return c.address(remote, key)
	case knownhosts.Unknown:
		if c.s.strict == strictYes {
			return c.unknown(key)
		}
		name := c.name()
		if ip := c.ip(remote); ip != "" {
			if name += "," + knownhosts.Name(ip, c.s.port); c.s.hash { // a hash hides one name
				c.remember(knownhosts.Name(ip, c.s.port), key)
				name = c.name()
			}
		}
		c.remember(name, key)
		return nil
	case knownhosts.Revoked:
		if c.s.strict != strictNo {
			return viaSSH(KindHostKey, nil, "The %s host key for %s is marked as revoked in %s.\r\nHost key verification failed.", keyType(key), c.name(), entry.Describe())
		}
	case knownhosts.Changed:
		if c.s.strict != strictNo {
			return c.mismatch(key, entry)
		}
	}
	c.changed = true
	return nil
}

// certificate checks one that is signed by an authority for the host.
func (c *hostKeyCheck) certificate(cert *ssh.Certificate) error {
	if cert.CertType != ssh.HostCert {
		return errors.New("the certificate is not a host certificate")
	}
	if a := c.s.offer.authorities; a != nil && !slices.Contains(a, cert.Signature.Format) {
		return fmt.Errorf("the certificate is signed by %s, which CASignatureAlgorithms does not allow", cert.Signature.Format)
	}
	principal := c.s.hostName
	if c.s.keyAlias != "" {
		principal = c.s.keyAlias
	}
	return new(ssh.CertChecker).CheckCert(strings.ToLower(principal), cert)
}

// address checks, where CheckHostIP asks for it, that the address is not known
// for another key.
func (c *hostKeyCheck) address(remote net.Addr, key ssh.PublicKey) error {
	ip := c.ip(remote)
	if ip == "" {
		return nil
	}
	name := knownhosts.Name(ip, c.s.port)
	switch status, entry := c.shared.known.Lookup(c.files(), name).Check(key); {
	case status == knownhosts.Changed && c.s.strict != strictNo:
		return viaSSH(KindHostKey, nil, "The %s host key for %s differs from the key for the IP address '%s' in %s.\r\nHost key verification failed.",
			keyType(key), c.name(), ip, entry.Describe())
	case status == knownhosts.Unknown:
		if _, certified := key.(*ssh.Certificate); !certified {
			c.remember(name, key)
		}
	}
	return nil
}

// ip is the address that CheckHostIP wants to be looked up too; "" for none.
func (c *hostKeyCheck) ip(remote net.Addr) string {
	tcp, ok := remote.(*net.TCPAddr)
	if !c.s.checkIP || !ok || c.s.proxyCommand != "" || c.s.proxyJump != "" || c.s.keyAlias != "" || loopback(remote) || tcp.IP.String() == c.s.hostName {
		return ""
	}
	return tcp.IP.String()
}

// remember notes a new key in the user's file. As with ssh, one that cannot be
// written is no reason to stay away.
func (c *hostKeyCheck) remember(name string, key ssh.PublicKey) {
	if len(c.s.knownHosts) == 0 || c.s.knownHosts[0] == os.DevNull {
		return
	}
	if err := c.shared.known.Add(c.s.knownHosts[0], name, key, c.s.hash); err != nil {
		c.log.Warn("The host key could not be added to the known hosts", "host", c.name(), "err", err)
	}
}

func loopback(a net.Addr) bool {
	t, ok := a.(*net.TCPAddr)
	return ok && t.IP.IsLoopback()
}

func (c *hostKeyCheck) unknown(key ssh.PublicKey) error {
	text := "Host key verification failed."
	if !c.s.asked {
		text = fmt.Sprintf("No %s host key is known for %s and you have requested strict checking.\r\n%s",
			keyType(key), c.name(), text)
	}
	return viaSSH(KindHostKey, nil, "%s", text)
}

// mismatch is ssh's warning: people recognise it, and tools match on it.
func (c *hostKeyCheck) mismatch(key ssh.PublicKey, known knownhosts.Entry) error {
	kind := keyType(key)
	rule := strings.Repeat("@", 59)
	lines := []string{
		rule, "@    WARNING: REMOTE HOST IDENTIFICATION HAS CHANGED!     @", rule,
		"IT IS POSSIBLE THAT SOMEONE IS DOING SOMETHING NASTY!",
		"Someone could be eavesdropping on you right now (man-in-the-middle attack)!",
		"It is also possible that a host key has just been changed.",
		"The fingerprint for the " + kind + " key sent by the remote host is\n" + ssh.FingerprintSHA256(key) + ".",
		"Please contact your system administrator.",
	}
	if len(c.s.knownHosts) > 0 {
		lines = append(lines, "Add correct host key in "+c.s.knownHosts[0]+" to get rid of this message.")
	}
	name := c.name()
	lines = append(lines, fmt.Sprintf("Offending %s key in %s", keyType(known.Key), known.Describe()),
		"  remove with:", fmt.Sprintf("  ssh-keygen -f %q -R %q", known.File, name))
	lines = append(lines, "Host key for "+name+" has changed and you have requested strict checking.", "Host key verification failed.")
	return viaSSH(KindHostKey, nil, "%s", strings.Join(lines, "\r\n"))
}

// keyType is ssh's short name of a key's type.
func keyType(key ssh.PublicKey) string {
	switch t := key.Type(); {
	case t == ssh.KeyAlgoED25519:
		return "ED25519"
	case t == ssh.KeyAlgoRSA:
		return "RSA"
	case strings.HasPrefix(t, "ecdsa-"):
		return "ECDSA"
	case t == ssh.KeyAlgoSKED25519:
		return "ED25519-SK"
	default:
		return t
	}
}
