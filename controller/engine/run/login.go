package run

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"

	"volant/bootstrap"
	"volant/controller/link/reach"
	"volant/internal/py"
)

// Login completes the login options of the command line from the configuration and the defaults of
// this machine.
func (p *Project) Login(l reach.Login) *reach.Login {
	if l.PrivateKey != "" && l.PrivateKeyText == "" {
		l.PrivateKey = p.RealPath(l.PrivateKey) // ssh looks for the certificate beside the result
	}
	l.Configure(p.Config)
	l.Host, l.LocalUser = p.sshDefaults(), UserName()
	return &l
}

// RealPath returns the file that an option names: an absolute path with environment variables and
// symbolic links resolved.
func (s Surroundings) RealPath(path string) string {
	path = s.Absolute(py.ExpandVars(path, s.Getenv))
	if resolved, err := filepath.EvalSymlinks(path); err == nil {
		return resolved
	}
	return path
}

// sshDefaults returns a function that fills in the local defaults for bootstrap. That is called for
// every task of every host, so the defaults are looked up once.
func (p *Project) sshDefaults() func(*bootstrap.Options) {
	of := sync.OnceValue(func() bootstrap.Options {
		o := bootstrap.Options{HomeDir: bootstrap.Home(p.Home), LocalUser: UserName(), Kerberos: p.kerberos(), Ask: p.Ask.Passphrase}
		o.AuthSock, _ = p.Getenv("SSH_AUTH_SOCK")
		o.Getenv = p.Getenv
		o.Askpass = p.Program
		o.Told = func(text string) { p.tell().Verbose(1, text) }
		return o
	})
	return func(o *bootstrap.Options) {
		known := of()
		o.HomeDir, o.LocalUser, o.Kerberos, o.Ask = known.HomeDir, known.LocalUser, known.Kerberos, known.Ask
		o.AuthSock, o.Getenv, o.Askpass, o.Told = known.AuthSock, known.Getenv, known.Askpass, known.Told
		if strings.HasPrefix(o.PrivateKeyFile, "~/") { // as ansible-core: by HOME, unlike ssh's own files
			o.PrivateKeyFile = filepath.Join(p.Home, o.PrivateKeyFile[2:])
		}
	}
}

// kerberos reports whether the user seems to have a ticket.
func (p *Project) kerberos() bool {
	cache, ok := p.Getenv("KRB5CCNAME")
	if !ok {
		cache = fmt.Sprintf("/tmp/krb5cc_%d", os.Getuid())
	}
	cache = strings.TrimPrefix(cache, "FILE:")
	if !strings.HasPrefix(cache, "/") {
		return ok
	}
	_, err := os.Stat(cache)
	return err == nil
}
