package bootstrap

import (
	"crypto/rand"
	"encoding/pem"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/agent"

	"volant/internal/testkit/testneed"
)

// certifiedKey is a key with a certificate, and files that name them in several ways.
type certifiedKey struct {
	dir  string
	key  any
	text string // of the private key
	cert *ssh.Certificate
}

func newCertifiedKey(t *testing.T, ends time.Time) *certifiedKey {
	t.Helper()
	k := &certifiedKey{dir: t.TempDir(), key: newKey(t)}
	signer, err := ssh.NewSignerFromKey(k.key)
	if err != nil {
		t.Fatal(err)
	}
	block, err := ssh.MarshalPrivateKey(k.key, "")
	if err != nil {
		t.Fatal(err)
	}
	sign := func(ends time.Time) *ssh.Certificate {
		cert := &ssh.Certificate{Key: signer.PublicKey(), CertType: ssh.UserCert, ValidPrincipals: []string{"u"}, ValidBefore: uint64(ends.Unix())}
		if err := cert.SignCert(rand.Reader, hostKeys()["EC"]); err != nil {
			t.Fatal(err)
		}
		return cert
	}
	k.text, k.cert = string(pem.EncodeToMemory(block)), sign(ends)
	public, cert := string(ssh.MarshalAuthorizedKey(signer.PublicKey())), string(ssh.MarshalAuthorizedKey(k.cert))
	for name, text := range map[string]string{
		"id": k.text, "id-cert.pub": cert,
		"short": k.text, "short-cert": cert,
		"bare": k.text, "bare.pub": public, "u@127.0.0.1": k.text, "crlf.pub": strings.ReplaceAll(public, "\n", "\r\n"),
		"absent.pub": public, "absent-cert.pub": cert, "lone-cert.pub": cert, "signed.pub": cert,
		"old.pub": string(ssh.MarshalAuthorizedKey(sign(time.Unix(1000, 0)))),
	} {
		if err := os.WriteFile(filepath.Join(k.dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	writeKey(t, filepath.Join(k.dir, "other"), "")
	return k
}

// agentWith starts an ssh-agent with the "key", its "certificate", both or nothing.
func (k *certifiedKey) agentWith(t *testing.T, what string) (socket string) {
	t.Helper()
	ring := agent.NewKeyring()
	for word := range strings.FieldsSeq(what) {
		added := agent.AddedKey{PrivateKey: k.key}
		if word == "certificate" {
			added.Certificate = k.cert
		}
		if err := ring.Add(added); err != nil {
			t.Fatal(err)
		}
	}
	return serveEach(t, func() agent.Agent { return ring })
}

// TestNamesOfKeys expects both clients to offer the same keys in the same order, however they are
// named, and to know when the certificate of a login ends.
func TestNamesOfKeys(t *testing.T) {
	testneed.Programs(t, "ssh")
	ends := time.Now().Add(time.Hour)
	k := newCertifiedKey(t, ends)
	t.Chdir(k.dir)
	t.Setenv("KEYS", k.dir)
	const only = " -o IdentitiesOnly=yes"
	up := strings.Repeat("/..", strings.Count(accountHome(), "/"))
	for name, c := range map[string]struct {
		args, agent string
		variable    bool // the key is in ansible_ssh_private_key
		plain       bool // the host accepts the key instead of the certificate
		refused     bool
	}{
		"beside the key":                     {args: "-i id"},
		"beside the key, without .pub":       {args: "-i short"},
		"beside a key in the agent":          {args: "-o IdentityFile=absent" + only, agent: "key"},
		"beside the key, which is accepted":  {args: "-i id", plain: true},
		"CertificateFile":                    {args: "-i bare -o CertificateFile=signed.pub"},
		"CertificateFile without .pub":       {args: "-i bare -o CertificateFile=signed"},
		"CertificateFile hides another":      {args: "-i id -o CertificateFile=old.pub", refused: true},
		"CertificateFile after an old one":   {args: "-i other -i bare -o CertificateFile=old.pub -o CertificateFile=signed.pub"},
		"CertificateFile for a variable":     {args: "-o CertificateFile=signed.pub", variable: true},
		"as an identity after its key":       {args: "-i bare -i signed.pub"},
		"as an identity before its key":      {args: "-i signed.pub -i bare"},
		"as an identity, key in the agent":   {args: "-i signed.pub", agent: "key"},
		"as an identity, key not to be used": {args: "-i signed.pub" + only, agent: "key", refused: true},
		"as an identity, also in the agent":  {args: "-i signed.pub" + only, agent: "certificate"},
		"only in the agent":                  {agent: "key certificate"},
		"in the agent, named by its key":     {args: "-o IdentityFile=lone" + only, agent: "certificate"},
		"in the agent, not to be used":       {args: "-i bare" + only, agent: "key certificate", refused: true},
		"a public key in the agent":          {args: "-i bare.pub" + only, agent: "certificate key", plain: true},
		"a public key with CRLF":             {args: "-i crlf.pub" + only, agent: "key", plain: true},
		"several keys":                       {args: "-i missing -i other -i ./bare", plain: true},
		"tokens":                             {args: "-o IdentityFile=%r@%h", plain: true},
		"an environment variable":            {args: "-o IdentityFile=${KEYS}/id"},
		"a tilde":                            {args: "-o IdentityFile=~" + up + k.dir + "/id"},
	} {
		t.Run(name, func(t *testing.T) {
			accepted, want := ssh.PublicKey(k.cert), expiry(ends.Unix())
			if c.plain {
				accepted, want = k.cert.Key, 0
			}
			s := serveLogins(t, accepted, "ED", nil)
			offered := map[string][]string{}
			for _, client := range []string{SSHOpen, SSHNative} {
				o := forServer(t, s, "")
				o.SSH, o.Getenv = client, os.LookupEnv
				o.CommonArgs += " " + c.args + " -o IdentityAgent=" + k.agentWith(t, c.agent)
				if c.variable {
					o.PrivateKey = k.text
				}
				s.reset()
				got, err := Dial(t.Context(), o)
				if (err != nil) != c.refused {
					t.Errorf("%s: expected a refusal: %v, got %v", client, c.refused, err)
				}
				s.mu.Lock()
				offered[client] = s.offered
				s.mu.Unlock()
				if err != nil {
					continue
				}
				if byKey := got.loginKey == ssh.FingerprintSHA256(k.cert.Key); got.ends != want || byKey != c.plain {
					t.Errorf("%s: expected the end %d, got %d with the key %q", client, want, got.ends, got.loginKey)
				}
				if err := got.Close(); err != nil {
					t.Error(err)
				}
			}
			if !c.refused && !slices.Equal(offered[SSHOpen], offered[SSHNative]) {
				t.Errorf("the clients offered different keys: %v", offered)
			}
		})
	}
}

// TestUnknownEnds covers logins of the ssh program that do not show a valid certificate.
func TestUnknownEnds(t *testing.T) {
	k := newCertifiedKey(t, time.Now().Add(time.Hour))
	const login = "debug1: Authentications that can continue: publickey\r\n"
	accepts := fmt.Sprintf("debug1: Server accepts key: id ED25519-CERT %s explicit\r\n", ssh.FingerprintSHA256(k.cert.Key))
	for name, c := range map[string]struct {
		said, file string
		want       expiry
	}{
		"a shared connection":              {"", "signed.pub", expired},
		"a shared connection, only a key":  {"", "bare", 0},
		"a host whose clock is behind":     {login + accepts, "old.pub", expired},
		"a certificate on a smart card":    {login + accepts, "bare", expired},
		"an old certificate that was idle": {login, "old.pub", 0},
	} {
		r := &route{s: &settings{identities: []identity{{path: filepath.Join(k.dir, c.file)}}}}
		if got := r.programExpiry(t.Context(), c.said, time.Now()); got != c.want {
			t.Errorf("%s: expected %d, got %d", name, c.want, got)
		}
	}
}

func TestProxyLogin(t *testing.T) {
	for command, want := range map[string]string{
		"ssh -W h:22 -q me@bastion":                "me bastion -q",
		"/usr/bin/ssh bastion -i 'a key' -W h:22":  " bastion -i 'a key'",
		"sshpass -e ssh -p2222 bastion nc -4 h 22": " bastion -p2222",
		"nc h 22": "",
		"ssh -i":  "",
	} {
		got := ""
		if hop, ok := proxyLogin(Options{}, command); ok {
			got = hop.User + " " + hop.Host + " " + hop.CommonArgs
		}
		if got != want {
			t.Errorf("%s: expected %q, got %q", command, want, got)
		}
	}
}
