package bootstrap

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"volant/bootstrap/sshconfig"
	"volant/wire"
)

// How a host key is checked, as StrictHostKeyChecking.
const (
	strictYes = "yes"        // unknown and changed keys are refused
	strictNew = "accept-new" // unknown ones are accepted and noted, changed ones refused
	strictNo  = "no"         // both are accepted
)

// settings is how to reach one host, everything resolved.
type settings struct {
	alias, hostName, user string
	port                  int
	family                string // "tcp", "tcp4" or "tcp6"
	keyAlias              string // name to look up in known_hosts instead of hostName
	identities            []identity
	identitiesOnly        bool
	authSock              string
	forward               string   // the ssh-agent to forward to the host; "" for none
	knownHosts            []string // files; the first takes new keys
	otherKnownHosts       []string // files of the machine
	strict                string
	asked                 bool // ssh would have asked whether an unknown key is right
	trustLoopback         bool // NoHostAuthenticationForLocalhost
	checkIP               bool // CheckHostIP
	proxyJump             string
	proxyCommand          string
	controlPath           string // ControlPath; "" for none
	timeout               time.Duration
	attempts              int // ConnectionAttempts
	password              string
	publicKey             bool // PubkeyAuthentication
	passwords             bool // PasswordAuthentication
	interactive           bool // KbdInteractiveAuthentication
	preferred             []string
	certificates          []string // CertificateFile
	privateKey            string   // a key itself
	passphrase            string   // of any key
	passwordPrompt        string   // how the host asks for the password
	ask                   func(ctx context.Context, prompt string) (string, error)
	batch                 bool // BatchMode: nobody is asked
	hash                  bool // HashKnownHosts
	bind                  string
	offer                 offer
	minRSA                int    // RequiredRSASize, in bits
	otherKey              string // a key that only the ssh program can use, "" for none
	addKeys               string // AddKeysToAgent

	env           []wire.EnvVar // see Extras
	setsEnv       bool          // SetEnv is among them
	forwardsPorts bool          // there are Extras.Ports
	holdsPorts    bool          // this is the login of HoldPorts
	asksX11       bool          // ForwardX11
	forwardsX11   bool          // see Extras.X11
	aliveEvery    time.Duration // ServerAliveInterval; 0 for never
	closesIdle    bool          // ChannelTimeout
}

// identity is a private key file.
type identity struct {
	path  string
	given bool // by an option or ssh_config: it is worth a word when it is absent
}

var defaultIdentities = []string{"id_rsa", "id_ecdsa", "id_ecdsa_sk", "id_ed25519", "id_ed25519_sk", "id_xmss", "id_dsa"}

// unlimited is the timeout where ssh has none but the system's own.
const unlimited = 3 * time.Minute

// settle makes settings of what ssh_config and the options say.
func settle(o Options, a *sshconfig.Answer) (*settings, error) {
	s := &settings{
		alias: o.Host, hostName: a.First("hostname"), user: a.First("user"), port: 22, family: "tcp", keyAlias: a.First("hostkeyalias"),
		password: o.Password, privateKey: o.PrivateKey, passphrase: o.Passphrase, passwordPrompt: o.PasswordPrompt, ask: o.Ask,
		publicKey: !no(a.First("pubkeyauthentication")), passwords: !no(a.First("passwordauthentication")),
		interactive: !no(a.First("kbdinteractiveauthentication")), identitiesOnly: yes(a.First("identitiesonly")),
		batch: yes(a.First("batchmode")), hash: yes(a.First("hashknownhosts")), bind: a.First("bindaddress"),
		trustLoopback: yes(a.First("nohostauthenticationforlocalhost")), checkIP: yes(a.First("checkhostip")), offer: o.Shared.offer(a),
		addKeys: a.First("addkeystoagent"),
	}
	s.env, s.setsEnv, s.forwardsPorts = sentVariables(o, a), a.Values["setenv"] != nil, portsOf(a) != nil
	s.asksX11, s.forwardsX11, s.aliveEvery = a.On("forwardx11"), forwardsX11(o, a), aliveInterval(a)
	s.closesIdle = cmp.Or(a.First("channeltimeout"), "none") != "none"
	var err error
	if p := a.First("port"); p != "" {
		if s.port, err = strconv.Atoi(p); err != nil || s.port < 1 || s.port > 65535 {
			return nil, fmt.Errorf("bad port %q", p)
		}
	}
	if s.batch { // as ssh: nobody is asked, so no password is given either
		s.ask, s.passwords, s.interactive = nil, false, false
	}
	if a.First("numberofpasswordprompts") == "0" {
		s.passwords, s.interactive = false, false
	}
	if o.PKCS11Provider != "" { // the password is a PIN
		s.password, s.passwords, s.interactive = "", false, false
	}
	if v := a.First("preferredauthentications"); v != "" {
		for m := range strings.SplitSeq(v, ",") {
			s.preferred = append(s.preferred, strings.TrimSpace(m))
		}
	}
	switch a.First("addressfamily") {
	case "inet":
		s.family = "tcp4"
	case "inet6":
		s.family = "tcp6"
	}
	s.minRSA, _ = strconv.Atoi(a.First("requiredrsasize"))
	s.attempts, _ = strconv.Atoi(a.First("connectionattempts"))
	if s.timeout, err = timeoutOf(a.First("connecttimeout"), o); err != nil {
		return nil, err
	}
	t := o.tokens(s)
	t.Jump = ""
	if j := a.First("proxyjump"); j != "" && j != "none" {
		if s.proxyJump, err = t.Percent(j); err != nil {
			return nil, err
		}
		t.Jump = sshconfig.JumpHost(s.proxyJump)
	} else if c := a.First("proxycommand"); c != "" && c != "none" {
		if s.proxyCommand, err = t.Percent(c); err != nil {
			return nil, err
		}
	}
	if p := a.First("controlpath"); p != "none" {
		s.controlPath = p
	}
	if err := s.keys(o, a, t); err != nil {
		return nil, err
	}
	s.knownHosts = files(a.Values["userknownhostsfile"], t, "~/.ssh/known_hosts", "~/.ssh/known_hosts2")
	s.otherKnownHosts = files(a.Values["globalknownhostsfile"], t, "/etc/ssh/ssh_known_hosts", "/etc/ssh/ssh_known_hosts2")
	return s, s.checking(a.First("stricthostkeychecking"))
}

// tokens are what the percent tokens of a value stand for.
func (o Options) tokens(s *settings) sshconfig.Tokens {
	return sshconfig.Tokens{Machine: o.machine(), Original: o.Host, Host: s.hostName, Port: s.port, User: s.user, KeyAlias: s.keyAlias}
}

// keys settles what a login may sign with.
func (s *settings) keys(o Options, a *sshconfig.Answer, t sshconfig.Tokens) error {
	names := a.Values["identityfile"]
	if names == nil && o.HomeDir != "" {
		for _, name := range defaultIdentities {
			names = append(names, filepath.Join(o.HomeDir, ".ssh", name))
		}
	}
	for _, f := range names {
		if strings.EqualFold(f, "none") {
			continue
		}
		path, err := t.Expand(f)
		if err != nil {
			return err
		}
		usual := filepath.Dir(path) == filepath.Join(o.HomeDir, ".ssh") && slices.Contains(defaultIdentities, filepath.Base(path))
		s.identities = append(s.identities, identity{path, !usual || path == fromHome(o.HomeDir, o.PrivateKeyFile)})
	}
	for _, f := range a.Values["certificatefile"] {
		if strings.EqualFold(f, "none") {
			continue
		}
		path, err := t.Expand(f)
		if err != nil {
			return err
		}
		s.certificates = append(s.certificates, path)
	}
	s.authSock = socketOf(a.First("identityagent"), o.AuthSock, o)
	s.forward = ""
	if f := a.First("forwardagent"); f != "" && !no(f) {
		s.forward = s.authSock
		if !yes(f) {
			s.forward = socketOf(f, o.AuthSock, o)
		}
	}
	return nil
}

// socketOf is the ssh-agent's socket that a value names.
func socketOf(v, usual string, o Options) string {
	name, variable := strings.CutPrefix(v, "$")
	switch {
	case v == "" || v == "SSH_AUTH_SOCK":
		return usual
	case v == "none":
		return ""
	case !variable:
		return v
	case o.Getenv == nil:
		return ""
	}
	socket, _ := o.Getenv(name)
	return socket
}

func (s *settings) checking(v string) error {
	switch strings.ToLower(v) {
	case "", "ask":
		s.strict, s.asked = strictYes, true
	case "yes", "true":
		s.strict = strictYes
	case "accept-new":
		s.strict = strictNew
	case "no", "off", "false":
		s.strict = strictNo
	default:
		return fmt.Errorf("bad StrictHostKeyChecking %q", v)
	}
	return nil
}

// timeoutOf reads ConnectTimeout, a number of seconds or a time such as 1m30s.
func timeoutOf(v string, o Options) (time.Duration, error) {
	switch {
	case v == "" || v == "none" && o.jump:
		if o.Timeout > 0 {
			return o.Timeout, nil
		}
		return defaultTimeout, nil
	case v == "none" || v == "0":
		return unlimited, nil
	}
	seconds, err := strconv.Atoi(v)
	if err != nil {
		return 0, fmt.Errorf("bad ConnectTimeout %q", v)
	}
	if d := time.Duration(seconds) * time.Second; o.Timeout <= 0 || o.Timeout/time.Second != d/time.Second {
		return d, nil
	}
	return o.Timeout, nil // as exact as it was given
}

// files are paths of known_hosts files.
func files(names []string, t sshconfig.Tokens, usual ...string) []string {
	if names == nil {
		names = usual
	}
	var out []string
	for _, f := range names {
		if !strings.EqualFold(f, "none") {
			out = append(out, t.Tilde(f))
		}
	}
	return out
}

func yes(v string) bool { return v == "yes" || v == "true" }
func no(v string) bool  { return v == "no" || v == "false" }

var machineName = sync.OnceValue(func() string {
	name, _ := os.Hostname()
	return name
})

// machine is what ssh_config may ask of this machine.
func (o Options) machine() sshconfig.Machine {
	return sshconfig.Machine{Home: o.HomeDir, User: o.LocalUser, UID: os.Getuid(), Name: machineName(), Getenv: o.Getenv}
}
