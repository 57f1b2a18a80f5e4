package bootstrap

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
	"slices"
	"strings"
	"syscall"

	"golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/agent"
)

// authenticator offers keys and passwords in ssh's order. It collects what ssh would print
// about those that it cannot use.
type authenticator struct {
	s       *settings
	notes   []string    // lines for the message when the host refuses us
	reason  string      // the host's own explanation of a refusal
	offered []string    // methods that the host allows
	changed func() bool // the host's key is not the known one, which is accepted: it gets nothing that it could use elsewhere
	used    usedKey
	agent   net.Conn // open while its signers are used; nil: none
	lender  agent.ExtendedAgent

	ctx      context.Context                                          //nolint:containedctx // of the one login this is for
	ask      func(ctx context.Context, prompt string) (string, error) // the clock of the login stands still meanwhile; nil for nobody
	shared   *Shared
	answered map[string]bool // questions that got the password
	loaded   []fileKey       // keys that were read from files, for AddKeysToAgent
	keys     []ssh.Signer    // what byKey tries, in this order
	inAgent  map[string]bool // public keys of the ssh-agent
}

// errNoPassword ends an attempt: the host takes passwords, we have none.
var errNoPassword = errors.New("no password given")

// methods are the ways to log in, in the order that is asked for.
func (a *authenticator) methods() []ssh.AuthMethod {
	ways := map[string]ssh.AuthMethod{}
	if a.s.publicKey {
		ways[publicKey] = a.byKey()
	}
	if a.s.passwords {
		ways["password"] = ssh.PasswordCallback(func() (string, error) {
			if a.s.password == "" {
				return "", errNoPassword
			}
			return a.s.password, nil
		})
	}
	if a.s.interactive && (a.s.password != "" || a.ask != nil) {
		ways["keyboard-interactive"] = ssh.KeyboardInteractive(a.answers)
	}
	order := a.s.preferred
	if len(order) == 0 {
		order = []string{publicKey, "password", "keyboard-interactive"}
		if a.s.password == "" { // nothing to say but what the user does
			order = []string{publicKey, "keyboard-interactive", "password"}
		}
	}
	var m []ssh.AuthMethod
	for _, name := range order {
		if w := ways[name]; w != nil {
			m = append(m, w)
			delete(ways, name)
		}
	}
	return m
}

const publicKey = "publickey"

func (a *authenticator) byKey() ssh.AuthMethod {
	return ssh.PublicKeysCallback(func() ([]ssh.Signer, error) {
		a.keys = a.used.watch(a.signers())
		return a.keys, nil
	})
}

// otherKeys are the keys after one that could not sign, which ssh tries next: no passphrase
// was given for it, its card was removed, or the ssh-agent refused. nil: no key failed, or
// none is left.
func (a *authenticator) otherKeys() ssh.AuthMethod {
	failed := a.used.failure()
	if failed == nil {
		return nil
	}
	wire := string(failed.Marshal())
	bare := failed
	if cert, ok := failed.(*ssh.Certificate); ok {
		bare = cert.Key
	}
	if a.inAgent[wire] || a.inAgent[string(bare.Marshal())] { // ssh tells its agent which host it is for, which some keys depend on
		a.s.otherKey = "a key that the ssh-agent does not offer to the built-in client"
	}
	i := slices.IndexFunc(a.keys, func(s ssh.Signer) bool { return string(s.PublicKey().Marshal()) == wire })
	if a.keys = a.keys[i+1:]; len(a.keys) == 0 {
		return nil
	}
	return ssh.PublicKeys(a.keys...)
}

// next allows only keys where the host's key has changed, as ssh does: a password could go
// to an attacker who has taken over the address. Otherwise the library goes through
// methods.
func (a *authenticator) next(c *ssh.ClientAuthContext) (ssh.AuthMethod, error) {
	if len(c.AllowedMethods) > 0 {
		a.offered = c.AllowedMethods
	}
	if others := a.otherKeys(); others != nil && slices.Contains(c.AllowedMethods, publicKey) {
		return others, nil
	}
	if !a.changed() {
		return nil, nil
	}
	if wanted := len(a.s.preferred) == 0 || slices.Contains(a.s.preferred, publicKey); wanted && a.s.publicKey && !slices.Contains(c.TriedMethods, publicKey) && slices.Contains(c.AllowedMethods, publicKey) {
		return a.byKey(), nil
	}
	if a.s.password != "" || a.ask != nil {
		a.notes = append(a.notes, "Password and keyboard-interactive authentication are disabled to avoid man-in-the-middle attacks: the host key has changed.")
	}
	return nil, errNoPassword
}

// answers replies to keyboard-interactive: the password where it is asked for,
// what the user says to every other question.
func (a *authenticator) answers(name, instruction string, questions []string, echo []bool) ([]string, error) {
	answers := make([]string, len(questions))
	for i, q := range questions {
		switch {
		case a.s.password != "" && (asksPassword(q, a.s.passwordPrompt) || a.ask == nil && !echo[i] && a.s.passwordPrompt == ""):
			if a.answered[q] { // refused: saying it again locks accounts
				return nil, errNoPassword
			}
			if a.answered == nil {
				a.answered = map[string]bool{}
			}
			a.answered[q] = true
			answers[i] = a.s.password
		case a.ask != nil:
			text := strings.TrimSpace(strings.Join([]string{name, instruction}, "\n"))
			said, err := a.ask(a.ctx, clip(strings.TrimLeft(text+"\n("+a.s.user+"@"+a.s.hostName+") "+q, "\n"), 1000))
			if err != nil {
				return nil, errNoPassword
			}
			answers[i] = said
		default:
			return nil, errNoPassword
		}
	}
	return answers, nil
}

// close ends the conversation with ssh-agent.
func (a *authenticator) close() {
	if a.agent != nil {
		a.agent.Close()
	}
}

// signers returns, in ssh's order: the certificates of CertificateFile, the agent's keys that
// belong to an identity file, its others unless only identities count, and key files.
func (a *authenticator) signers() []ssh.Signer {
	agentKeys := a.agentSigners()
	held := map[string]ssh.Signer{}
	a.inAgent = map[string]bool{}
	for _, s := range agentKeys {
		wire := string(s.PublicKey().Marshal())
		held[wire], a.inAgent[wire] = s, true
	}
	named, private := a.identityKeys(held)
	var certified, first, others, files []ssh.Signer
	for _, s := range agentKeys {
		wire := string(s.PublicKey().Marshal())
		switch {
		case slices.ContainsFunc(named, func(k ssh.PublicKey) bool { return string(k.Marshal()) == wire }):
			first, private[wire] = append(first, s), s
		case !a.s.identitiesOnly:
			others, private[wire] = append(others, s), s
		}
	}
	for _, file := range a.s.certificates {
		if cert := asCertificate(readPublicKey(file)); cert != nil {
			certified = appendSigner(certified, cert, private)
		}
	}
	for _, key := range named {
		if !a.inAgent[string(key.Marshal())] {
			files = appendSigner(files, key, private)
		}
	}
	var all []ssh.Signer
	for _, s := range slices.Concat(certified, first, others, files) {
		if key := s.PublicKey(); rsaBits(key) > 0 && rsaBits(key) < a.s.minRSA {
			continue
		}
		if s = a.s.offer.accepted(s); s != nil {
			all = append(all, s)
		}
	}
	return all
}

// agentSigners are the keys of the ssh-agent, in its order.
func (a *authenticator) agentSigners() []ssh.Signer {
	if a.s.authSock == "" {
		return nil
	}
	c, err := net.Dial("unix", a.s.authSock)
	if err != nil {
		return nil // as ssh: no agent
	}
	a.agent, a.lender = c, agent.NewClient(c)
	list, err := a.lender.Signers()
	if err != nil {
		return nil
	}
	return list
}

// keyFile reads a private key, or adds the reason to notes. The public key is also known of
// keys that cannot be read here but that ssh-agent may have.
func (a *authenticator) keyFile(id identity, held map[string]ssh.Signer) (signer ssh.Signer, public ssh.PublicKey) {
	if b, err := os.ReadFile(id.path + ".pub"); err == nil {
		public, _, _, _, _ = ssh.ParseAuthorizedKey(b)
	}
	if public != nil && held[string(public.Marshal())] != nil {
		return nil, public
	}
	note := func(format string, args ...any) {
		if id.given {
			a.notes = append(a.notes, fmt.Sprintf(format, args...))
		}
	}
	f, err := os.Open(id.path)
	if errors.Is(err, fs.ErrNotExist) {
		note("no such identity: %s: No such file or directory", id.path)
		return nil, public
	}
	if err != nil {
		note("Load key %q: %s", id.path, plain(err))
		return nil, public
	}
	defer f.Close()
	st, err := f.Stat()
	if err != nil || st.Size() > maxKeyFile {
		note("Load key %q: invalid format", id.path)
		return nil, public
	}
	pem := make([]byte, st.Size())
	n, err := io.ReadFull(f, pem)
	if err != nil {
		note("Load key %q: %s", id.path, plain(err))
		return nil, public
	}
	if public == nil { // a .pub file given as identity names a key in the agent
		if key, _, _, _, err := ssh.ParseAuthorizedKey(pem[:n]); err == nil {
			return nil, key
		}
	}
	if owner, ok := st.Sys().(*syscall.Stat_t); ok && st.Mode().Perm()&0o077 != 0 && int(owner.Uid) == os.Getuid() {
		note("Permissions %04o for '%s' are too open.\r\nIt is required that your private key files are NOT accessible by others.\r\nThis private key will be ignored.\r\nLoad key %q: bad permissions",
			st.Mode().Perm(), id.path, id.path)
		return nil, public
	}
	key, err := ssh.ParseRawPrivateKey(pem[:n])
	if err == nil {
		signer, err = ssh.NewSignerFromKey(key)
	}
	var locked *ssh.PassphraseMissingError
	switch {
	case errors.As(err, &locked):
		if locked.PublicKey != nil {
			public = locked.PublicKey
		}
		if public != nil && held[string(public.Marshal())] != nil {
			return nil, public
		}
		if public != nil && a.s.passphrase == "" && a.ask != nil && !a.s.batch {
			return &lockedKey{a: a, path: id.path, pem: pem[:n], public: public}, public
		}
		signer, why := a.unlock(id.path, pem[:n])
		if signer == nil {
			note("%s", why)
			return nil, public
		}
		return signer, signer.PublicKey()
	case err != nil:
		note("Load key %q: error in libcrypto", id.path)
		return nil, public
	}
	a.loaded = append(a.loaded, fileKey{id.path, key, signer.PublicKey()})
	return signer, signer.PublicKey()
}

// givenKey is the key that a variable holds.
func (a *authenticator) givenKey() ssh.Signer {
	var signer ssh.Signer
	key, err := parseKey(a.s.privateKey, a.s.passphrase)
	if err == nil {
		signer, err = ssh.NewSignerFromKey(key)
	}
	if err != nil {
		a.notes = append(a.notes, "The key in ansible_ssh_private_key cannot be used: "+strings.TrimPrefix(err.Error(), "ssh: "))
		return nil
	}
	return signer
}

// parseKey reads a private key, encrypted or not.
func parseKey(text, passphrase string) (any, error) {
	pem := []byte(strings.TrimSpace(text) + "\n")
	key, err := ssh.ParseRawPrivateKey(pem)
	if _, locked := errors.AsType[*ssh.PassphraseMissingError](err); locked {
		if passphrase == "" {
			return nil, errors.New("it needs a passphrase: set ansible_ssh_private_key_passphrase")
		}
		key, err = ssh.ParseRawPrivateKeyWithPassphrase(pem, []byte(passphrase))
	}
	return key, err
}

// identityKeys returns the public keys and certificates that the identities name, each once, and
// the private keys in their files by public key. As in ssh, the certificate beside a key comes
// after it, and only if there is no CertificateFile.
func (a *authenticator) identityKeys(held map[string]ssh.Signer) (named []ssh.PublicKey, private map[string]ssh.Signer) {
	private = map[string]ssh.Signer{}
	add := func(key ssh.PublicKey) {
		if !slices.ContainsFunc(named, func(k ssh.PublicKey) bool { return bytes.Equal(k.Marshal(), key.Marshal()) }) {
			named = append(named, key)
		}
	}
	for _, id := range a.s.identities {
		var signer ssh.Signer
		var public ssh.PublicKey
		if id.path == givenKeyFile && a.s.privateKey != "" {
			signer = a.givenKey()
		} else {
			signer, public = a.keyFile(id, held)
		}
		if signer != nil {
			public = signer.PublicKey()
			private[string(public.Marshal())] = signer
		}
		if public != nil {
			add(public)
		}
		if cert := asCertificate(readPublicKey(id.path + "-cert")); cert != nil && len(a.s.certificates) == 0 {
			add(cert)
		}
	}
	return named, private
}

// appendSigner appends the signer of a key or certificate, if its private key is known.
func appendSigner(list []ssh.Signer, key ssh.PublicKey, private map[string]ssh.Signer) []ssh.Signer {
	cert := asCertificate(key)
	if cert != nil {
		key = cert.Key
	}
	signer := private[string(key.Marshal())]
	if signer == nil {
		return list
	}
	if cert == nil {
		return append(list, signer)
	}
	if certified, err := ssh.NewCertSigner(cert, signer); err == nil {
		list = append(list, certified)
	}
	return list
}

// banner keeps what PAM says about an attempt, such as the text of /etc/nologin. The banner that
// every client gets comes before the host offers its methods.
func (a *authenticator) banner(text string) error {
	if len(a.offered) > 0 {
		a.reason = clip(strings.Join(strings.Fields(text), " "), 300)
	}
	return nil
}

// denied is the message when the host refused all of it.
func (a *authenticator) denied(err error) *Error {
	lines := append(a.notes, fmt.Sprintf("%s@%s: Permission denied (%s).", a.s.user, a.s.hostName, strings.Join(a.offered, ",")))
	if a.reason != "" {
		lines = append(lines, "Message from the host: "+a.reason)
	}
	return viaSSH(KindAuth, err, "%s", strings.Join(lines, "\r\n"))
}
