package bootstrap

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"slices"
	"strings"

	"golang.org/x/crypto/ssh"

	"volant/bootstrap/sshconfig"
	"volant/internal/lazyregexp"
	"volant/wire"
)

// EnvProber is a Session that can tell which variables the host takes from its client.
type EnvProber interface {
	// AcceptedEnv reports for each variable of Extras.Env whether a command would get the client's
	// value. That requires sshd's AcceptEnv, and that nothing later in the login sets the variable,
	// as PAM does with LANG. The answer holds for any value.
	AcceptedEnv(ctx context.Context) (map[string]bool, error)
}

var _ EnvProber = (*Client)(nil)

// shellName matches the names of variables that a shell passes on.
var shellName = lazyregexp.New(`^[A-Za-z_]\w*$`)

// sentVariables returns the variables that ssh sends, sorted by name. SetEnv overrides SendEnv.
func sentVariables(o Options, a *sshconfig.Answer) (sent []wire.EnvVar) {
	add := func(name, value string) {
		if shellName.MatchString(name) && !slices.ContainsFunc(sent, func(v wire.EnvVar) bool { return v.Name == name }) {
			sent = append(sent, wire.EnvVar{Name: name, Value: value})
		}
	}
	for _, kv := range a.Values["setenv"] {
		name, value, _ := strings.Cut(kv, "=")
		add(name, value)
	}
	if patterns := a.Values["sendenv"]; len(patterns) > 0 && o.Getenv != nil {
		for _, kv := range os.Environ() {
			name, _, _ := strings.Cut(kv, "=")
			if !slices.ContainsFunc(patterns, func(p string) bool { return sshconfig.Match(name, p) }) {
				continue
			}
			if value, ok := o.Getenv(name); ok {
				add(name, value)
			}
		}
	}
	slices.SortFunc(sent, func(a, b wire.EnvVar) int { return cmp.Compare(a.Name, b.Name) })
	return sent
}

const (
	// probeValue is sent instead of the real values, which may equal those that the host sets.
	probeValue = "volant-probe"
	// acceptedMark begins the line with the names that arrived with probeValue.
	acceptedMark = "VOLANT-ACCEPTED "
)

// AcceptedEnv implements EnvProber. It runs no command if nothing is sent.
func (c *Client) AcceptedEnv(ctx context.Context) (map[string]bool, error) {
	if len(c.s.env) == 0 {
		return nil, nil
	}
	var script strings.Builder
	script.WriteString("set --; ")
	for _, v := range c.s.env {
		fmt.Fprintf(&script, `[ "$%s" = %s ] && set -- "$@" %[1]s; `, v.Name, probeValue)
	}
	probe := &Client{ssh: probing{c.ssh, c.s}, s: c.s, log: c.log}
	out, err := probe.script(ctx, probeWithin, script.String()+`echo "`+acceptedMark+`$*"`, nil)
	if err != nil {
		return nil, err
	}
	_, line, ok := strings.Cut(string(out.Stdout), acceptedMark)
	if !ok {
		return nil, hostError(KindNoise, nil, "The login shell of %s on this host does not run commands correctly: %s", c.s.user, printed(out))
	}

	line, _, _ = strings.Cut(line, "\n")
	names, accepted := strings.Fields(line), map[string]bool{}
	for _, v := range c.s.env {
		accepted[v.Name] = slices.Contains(names, v.Name)
	}
	return accepted, nil
}

// probing is a connection whose commands are sent the variables of s with probeValue.
type probing struct {
	remote
	s *settings
}

func (p probing) open() (channel, error) {
	ch, err := p.remote.open()
	switch ch := ch.(type) {
	case nativeChannel:
		for _, v := range p.s.env {
			if _, err := ch.s.SendRequest("env", false, ssh.Marshal(struct{ Name, Value string }{v.Name, probeValue})); err != nil {
				_ = ch.Close()
				return nil, err
			}
		}
	case *programChannel:
		var option strings.Builder
		option.WriteString("SetEnv")
		for _, v := range p.s.env {
			option.WriteString(" " + v.Name + "=" + probeValue)
		}
		program, alias := ch.p.args[0], ch.p.args[len(ch.p.args)-1]
		ch.args = slices.Concat([]string{program, "-o", option.String()}, ch.p.args[1:len(ch.p.args)-1])
		if ownMaster := ch.p.ending != nil; p.s.setsEnv && ownMaster { // it passes on only what SendEnv names
			ch.args, ch.env = append(ch.args, "-S", "none"), ch.p.loginEnv
		}
		ch.args = append(ch.args, alias)
	}
	return ch, err
}

// withoutExtras returns the options that keep ssh from forwarding ports and from applying SetEnv.
// They must come first.
func (s *settings) withoutExtras() (options []string) {
	if s.forwardsPorts {
		options = append(options, "-o", "ClearAllForwardings=yes")
	}
	if s.setsEnv { // the first SetEnv wins, and sshd overrides this variable
		options = append(options, "-o", "SetEnv=LOGNAME=-")
	}
	return options
}

// withoutSent returns the environment for an ssh that uses a shared connection and must not apply
// SendEnv, which no option can turn off. It keeps what ssh needs to run, and sshd overrides.
func (s *settings) withoutSent(environ []string) []string {
	return slices.DeleteFunc(slices.Clone(environ), func(kv string) bool {
		name, _, _ := strings.Cut(kv, "=")
		needed := name == "PATH" || name == "HOME" || name == "SHELL"
		return !needed && slices.ContainsFunc(s.env, func(v wire.EnvVar) bool { return v.Name == name })
	})
}
