package bootstrap

import (
	"context"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/agent"

	"volant/bootstrap/sshconfig"
	"volant/internal/lazyregexp"
	"volant/internal/py/shlex"
)

// expiry is when the first of the certificates of a login ends, in Unix seconds. It is zero for a
// login without certificates. Hosts behind the login serve no new run from then on.
type expiry int64

const (
	// expired stands for a certificate whose end is unknown, so that each run has to log in.
	expired expiry = 1
	// never stands for a certificate without an end. It is the last second of the year 9999.
	never expiry = 253402300799
)

// expiryOf returns the end of a certificate, and zero for another key.
func expiryOf(key ssh.PublicKey) expiry {
	cert := asCertificate(key)
	if cert == nil {
		return 0
	}
	return max(expired, expiry(min(cert.ValidBefore, uint64(never))))
}

// earlier returns the expiry that comes first.
func (e expiry) earlier(other expiry) expiry {
	if e == 0 || other == 0 {
		return max(e, other)
	}
	return min(e, other)
}

// acceptsCertificate matches the fingerprint of the key whose certificate a host has accepted.
var acceptsCertificate = lazyregexp.New(`(?m)^debug1: Server accepts key: .* \S+-CERT (SHA256:[A-Za-z0-9+/]+)`)

// programExpiry returns the expiry of a login that the ssh program began at that time. said is the
// output of ssh -v, which does not identify certificates, so all that ssh could offer count.
func (r *route) programExpiry(ctx context.Context, said string, began time.Time) expiry {
	own, certs := r.s.availableCertificates(), r.hopCertificates(ctx, began, 0)
	if sawLogin := strings.Contains(said, "debug1: Authentications that can continue"); !sawLogin && len(own)+len(certs) > 0 {
		return expired // a shared connection may be older than all of them
	}
	accepted := acceptsCertificate.FindAllStringSubmatch(said, -1)
	if len(accepted) > 0 {
		certs = append(certs, unexpired(own, began)...)
	}
	for _, match := range accepted {
		ofKey := func(c *ssh.Certificate) bool { return ssh.FingerprintSHA256(c.Key) == match[1] }
		if !slices.ContainsFunc(certs, ofKey) {
			return expired // it is on a smart card, or the host's clock is behind
		}
	}
	return firstExpiry(certs)
}

// hopCertificates returns the certificates with which the ssh program may have passed the jump
// hosts of r at that time.
func (r *route) hopCertificates(ctx context.Context, at time.Time, depth int) []*ssh.Certificate {
	hop := r.via
	if o, ok := proxyLogin(r.o, r.s.proxyCommand); ok && depth < maxJumps {
		hop, _ = findRoute(ctx, o, 0) // the command has worked, so this is not the place for errors
	}
	if hop == nil {
		return nil
	}
	certs := hop.s.availableCertificates()
	if !hop.s.sharedLive() { // a shared connection outlives its certificate
		certs = unexpired(certs, at)
	}
	return append(certs, hop.hopCertificates(ctx, at, depth+1)...)
}

// proxyLogin returns the login of a ProxyCommand such as "ssh -W %h:%p bastion". ok is false if
// the command does not run ssh.
func proxyLogin(o Options, command string) (hop Options, ok bool) {
	words, _ := shlex.Split(command) // none if it does not parse
	program := slices.IndexFunc(words, func(w string) bool { return filepath.Base(w) == "ssh" })
	if program < 0 {
		return hop, false
	}
	var host string
	var args []string
	for words = words[program+1:]; len(words) > 0; {
		n := 1 // the words of this option
		if !strings.HasPrefix(words[0], "-") {
			if host != "" {
				break // the remote command
			}
			host, words = words[0], words[1:]
			continue
		}
		if len(words) > 1 && new(sshconfig.Command).Parse(words[:1]) != nil {
			n = 2
		}
		if words[0] != "-W" { // without it, all hosts share one result of ssh -G
			for _, w := range words[:n] {
				args = append(args, shlex.Quote(w))
			}
		}
		words = words[n:]
	}
	hop, err := jumpOptions(o, []string{host})
	hop.CommonArgs = strings.Join(args, " ")
	return hop, err == nil
}

// availableCertificates returns the certificates in the files and the ssh-agent of a login.
func (s *settings) availableCertificates() []*ssh.Certificate {
	var keys []ssh.PublicKey
	for _, file := range s.certificates {
		keys = append(keys, readPublicKey(file))
	}
	for _, id := range s.identities {
		keys = append(keys, readPublicKey(id.path), readPublicKey(id.path+"-cert"))
	}
	if c, err := net.DialTimeout("unix", s.authSock, s.timeout); err == nil {
		_ = c.SetDeadline(time.Now().Add(s.timeout))
		held, _ := agent.NewClient(c).List() // as for ssh, an agent that fails has no keys
		_ = c.Close()
		for _, key := range held {
			keys = append(keys, key)
		}
	}
	var certs []*ssh.Certificate
	for _, key := range keys {
		if cert := asCertificate(key); cert != nil {
			certs = append(certs, cert)
		}
	}
	return certs
}

// unexpired removes the certificates that had ended at that time. A forgotten one in the ssh-agent
// would otherwise cause a login in every run.
func unexpired(certs []*ssh.Certificate, at time.Time) []*ssh.Certificate {
	return slices.DeleteFunc(certs, func(c *ssh.Certificate) bool { return int64(expiryOf(c)) <= at.Unix() })
}

func firstExpiry(certs []*ssh.Certificate) (first expiry) {
	for _, c := range certs {
		first = first.earlier(expiryOf(c))
	}
	return first
}
