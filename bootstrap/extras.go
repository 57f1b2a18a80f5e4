package bootstrap

import (
	"context"
	"errors"
	"net"
	"slices"
	"syscall"

	"volant/bootstrap/sshconfig"
	"volant/wire"
)

// Extras are what ssh gives to each of its sessions. An agent outlives the login that started it
// and serves many runs, so that login has none of them, and each run provides its own.
type Extras struct {
	// Agent is the local socket of the ssh-agent to forward; "" for none. See Forwarder.
	Agent string
	// Env are the variables of SendEnv and SetEnv, sorted by name. See EnvProber.
	Env []wire.EnvVar
	// Ports identify the port forwards and the tunnel device, sorted. See HoldPorts.
	Ports []string
	// PortsRequired is ExitOnForwardFailure, which does not apply to X11.
	PortsRequired bool
	// X11 is set if ssh would forward the user's display. See Ports.Display.
	X11 bool
}

// uniformKey names the hosts that share their Extras, if ssh_config treats all hosts alike.
type uniformKey struct {
	files                           *sshconfig.Snapshot
	args, common, extra, executable string
}

// uniformExtras spares a large fleet one reading of ssh_config per host.
type uniformExtras struct {
	key uniformKey
	env []wire.EnvVar
}

// Extras returns what the options and ssh_config ask for. It has none for an invalid configuration,
// which the login reports.
func (s *Shared) Extras(ctx context.Context, o Options) Extras {
	if len(o.Command) > 0 {
		return Extras{}
	}
	key := uniformKey{s.configFiles(), o.SSHArgs, o.CommonArgs, o.ExtraArgs, o.Executable}
	if u := s.uniform.Load(); u != nil && u.key == key {
		return Extras{Env: u.env}
	}
	o.Shared = s
	q, err := question(o)
	if err != nil {
		return Extras{}
	}

	// Debian sets SendEnv for every host, so the files must suffice for that.
	a, err := key.files.Read(q)
	if err == nil && a.ExtrasKnown() && !otherProgram(o) && !s.config.Uncached && !forwardsAnything(a) && !forwardsX11(o, a) {
		env := sentVariables(o, a)
		if a.ExtrasUniform() {
			s.uniform.Store(&uniformExtras{key, env})
		}
		return Extras{Env: env}
	}

	if a, err = answer(ctx, o); err != nil {
		return Extras{}
	}
	resolved, err := settle(o, a)
	if err != nil {
		return Extras{}
	}
	return Extras{
		Agent: liveAgent(ctx, resolved.forward), Env: resolved.env, X11: resolved.forwardsX11,
		Ports: portsOf(a), PortsRequired: yes(a.First("exitonforwardfailure")),
	}
}

// liveAgent returns the socket of an ssh-agent, or "" if nothing listens there. ssh then forwards
// none without a word, as after the desktop session of an old shell has ended.
func liveAgent(ctx context.Context, socket string) string {
	if socket == "" {
		return ""
	}
	c, err := new(net.Dialer).DialContext(ctx, "unix", socket)
	if errors.Is(err, syscall.ENOENT) || errors.Is(err, syscall.ECONNREFUSED) {
		return ""
	}
	if err == nil {
		_ = c.Close()
	}
	return socket
}

// forwardsAnything reports whether a keyword for forwarding ports or the ssh-agent is set.
func forwardsAnything(a *sshconfig.Answer) bool {
	isSet := func(keyword string) bool { return a.Values[keyword] != nil }
	return isSet("forwardagent") || slices.ContainsFunc(portKeywords, isSet)
}

// forwardsX11 returns Extras.X11. Many configurations have ForwardX11 for all hosts, which must not
// cost a login where there is no display.
func forwardsX11(o Options, a *sshconfig.Answer) bool {
	if o.Getenv == nil || !a.On("forwardx11") {
		return false
	}
	display, _ := o.Getenv("DISPLAY")
	return display != ""
}

// configFiles returns ssh_config as Destination has last seen it.
func (s *Shared) configFiles() *sshconfig.Snapshot {
	s.destinations.mu.Lock()
	defer s.destinations.mu.Unlock()
	if s.destinations.files == nil {
		return new(sshconfig.Snapshot)
	}
	return s.destinations.files
}
