package run

import (
	"context"
	"fmt"
	"os"
	"sync"
	"sync/atomic"

	"volant/bootstrap"
	"volant/controller/link/reach"
	"volant/controller/project/usererr"
)

// openSSHAgent applies the setting ssh_agent: plugins, local tasks and logins use that agent, and it gets
// the keys of ansible_ssh_private_key. Close undoes it.
func (r *Prepared) openSSHAgent(ctx context.Context) error {
	cfg, tell := r.project.Config, r.project.tell()
	setting := cfg.String("SSH_AGENT")
	if setting == "none" || setting == "" {
		return nil
	}
	a, err := bootstrap.OpenSSHAgent(ctx, setting, cfg.String("SSH_AGENT_EXECUTABLE"), func(text string) { tell.Warning(&usererr.Error{Msg: text}) })
	if err != nil {
		return &usererr.Error{Msg: "Failed to launch ssh agent.", Cause: err}
	}
	if a.PID != 0 {
		tell.Verbose(3, fmt.Sprintf("SSH_AGENT: ssh-agent[%d] started and bound to %s", a.PID, a.Socket))
	}
	restoreSocket, restoreSetting := setenv("SSH_AUTH_SOCK", a.Socket), setenv("ANSIBLE_SSH_AGENT", a.Socket)
	r.closeSSHAgent = func() {
		restoreSocket()
		restoreSetting()
		a.Close()
	}
	defaults := r.login.Host
	r.login.Host = func(o *bootstrap.Options) {
		defaults(o)
		if o.PrivateKey == "" || o.PrivateKey == r.login.PrivateKeyText { // a job's key stays in this process
			return
		}
		switch fingerprint, added, err := a.Add(o.PrivateKey, o.Passphrase, cfg.Int("SSH_AGENT_KEY_LIFETIME")); {
		case err != nil: // the login does not need the agent
			tell.Warning(&usererr.Error{Msg: "The private key was not added to the ssh-agent.", Cause: err})
		case added:
			tell.Verbose(3, "<"+o.Host+"> SSH: SSH_AGENT adding "+fingerprint+" to agent")
		default:
			tell.Verbose(3, "<"+o.Host+"> SSH: SSH_AGENT "+fingerprint+" exists in agent")
		}
	}
	return nil
}

// setenv sets a variable for the programs that this process starts.
func setenv(name, value string) (restore func()) {
	old, had := os.LookupEnv(name)
	_ = os.Setenv(name, value)
	return func() {
		if had {
			_ = os.Setenv(name, old)
		} else {
			_ = os.Unsetenv(name)
		}
	}
}

// serveKey lets the ssh of ansible-core's executor use a private key that only this process can read.
// The socket is opened when the first task needs it.
func serveKey(l *reach.Login) (stop func()) {
	var started atomic.Pointer[bootstrap.KeyAgent]
	l.KeyAgent = sync.OnceValues(func() (*bootstrap.KeyAgent, error) {
		a, err := bootstrap.NewKeyAgent(l.PrivateKeyText, "")
		started.Store(a)
		return a, err
	})
	return func() {
		if a := started.Load(); a != nil {
			a.Close()
		}
	}
}
