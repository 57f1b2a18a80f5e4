// Package reach resolves how a task connects to a host: the connection plugin, address, user and
// Python interpreter. It reads the host's variables, the task's keywords, the command line and the
// configuration, with the precedence of ansible-core. It opens no connection and reads no file.
//
//	Settings (one a run) --Host--> Host (one a task and host) --Target--> Target
//	                                    |--Become, Interpreter, Variable
//
// A variable that is a template is rendered when an answer needs it, and once.
package reach

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strconv"
	"sync"
	"time"

	"volant/bootstrap/enrol"
	"volant/controller/link/fleet"
	"volant/controller/project/compat"
	"volant/controller/project/config"
	"volant/internal/py/value"
	"volant/wire"
)

// Settings are what holds for all hosts of a run. They are safe for concurrent
// use and must not be copied after the first.
type Settings struct {
	Login   Login
	Config  *config.Config // nil: defaults
	Becomes []string       // the become methods there are; nil for any
	Check   bool           // a check run, which installs nothing
	Log     *slog.Logger
	// Secret receives the passwords of connections. May be nil.
	Secret func(texts ...string)
	// BecomePlugins has the methods that are not among Becomes; may be nil.
	BecomePlugins BecomePlugins
	// ConnectionPlugins finds the plugins that a built-in connection stands in for; may be nil.
	ConnectionPlugins ConnectionPlugins
	// CoreVersion is that of the installed ansible-core; empty if there is none.
	CoreVersion string
	// IgnoreNone has Target describe hosts whose agent is set to "none", which may still have one.
	IgnoreNone bool

	options options
	python  pythonDefaults
	plugins sync.Map // short name -> func() *installedPlugin
}

// Variables are those of the host that is to be reached.
type Variables interface {
	// Own returns a variable as it was written. Untrusted tells that it was
	// computed from data that a managed host sent.
	Own(name string) (v any, untrusted, ok bool)
	// Render renders a variable's value.
	Render(ctx context.Context, v any) (out any, untrusted bool, err error)
}

// Host is one host as one task reaches it. It is not safe for concurrent use.
type Host struct {
	set       *Settings
	name      string
	keywords  *Keywords
	vars      Variables
	rendered  []rendered
	untrusted bool
}

// Host returns the Host with that inventory name. For a delegated task this is the delegate.
func (s *Settings) Host(name string, k *Keywords, v Variables) *Host {
	return &Host{set: s, name: name, keywords: k, vars: v}
}

// Use replaces the keywords, when more of them are known.
func (h *Host) Use(k *Keywords) { h.keywords = k }

// Name is the host's name in the inventory.
func (h *Host) Name() string { return h.name }

// Untrusted reports whether any of the variables read so far was computed from
// data that a managed host sent.
func (h *Host) Untrusted() bool { return h.untrusted }

// Target is how a task runs on a host.
type Target struct {
	Local bool         // on the controller itself; Remote is empty then
	Fleet fleet.Target // how to log in, and which agent is wanted
	// Become is who modules run as; nil for the login user.
	Become *wire.Become
	// NoFallback tells users why ansible-core may not replace the agent; "" if it may.
	NoFallback string
	// InContainer says that the agent runs in a container or chroot, on which tasks on the
	// controller may act.
	InContainer bool
}

// Connections are the built-in connection plugins, by the names that a playbook may use (also with the
// prefix ansible.builtin).
func Connections() []string { return slices.Clone(connections) }

var connections = []string{
	"ssh", "smart", "paramiko", "paramiko_ssh", "volant", "local", "buildah", "chroot", "docker", "kubectl", "lxd", "podman",
	"community.docker.docker", "community.general.chroot", "community.general.incus", "community.general.lxd",
	"containers.podman.buildah", "containers.podman.podman", "kubernetes.core.kubectl", "volant.command", "volant.relay",
}

// Ours reports whether Volant implements a connection plugin. ansible-core runs all others.
func Ours(plugin string) bool {
	short := builtin(plugin)
	_, piped := pipePlugins[short]
	return piped || logsIn(short) || short == "local" || short == "relay"
}

// logsIn reports whether Volant's SSH client implements a connection plugin.
func logsIn(short string) bool {
	switch short {
	case "ssh", "smart", "paramiko", "paramiko_ssh", "volant":
		return true
	}
	return false
}

// Connection is the name of the connection plugin, as it was written.
func (h *Host) Connection(ctx context.Context) (string, error) {
	s, err := h.Text(ctx, "ansible_connection")
	return cmp.Or(s, h.keywords.Connection, "ssh"), err
}

// Local reports whether the host is the controller itself. A connection that is
// in error is not.
func (h *Host) Local(ctx context.Context) bool {
	plugin, err := h.Connection(ctx)
	return err == nil && builtin(plugin) == "local"
}

// User returns the login user, or "" if that is left to ssh.
func (h *Host) User(ctx context.Context) (string, error) {
	plugin, err := h.Connection(ctx)
	if err != nil {
		return "", err
	}
	switch plugin = builtin(plugin); plugin {
	case "local":
		return h.set.Login.LocalUser, nil
	case "relay":
		user, err := h.Text(ctx, "ansible_user")
		return cmp.Or(user, "root"), err
	}
	return h.optionText(ctx, "connection", aliases(plugin), "remote_user", given(h.keywords.RemoteUser))
}

// becomeExtraTimeout is how much the timeout of become exceeds that of the connection.
const becomeExtraTimeout = 2 * time.Second

// Target says how to log in to the host, which agent it needs, and as which user modules
// run. Its errors are shown to users.
func (h *Host) Target(ctx context.Context) (*Target, error) {
	plugin, err := h.Connection(ctx)
	if err != nil {
		return nil, err
	}
	short := builtin(plugin)
	switch short {
	case "local":
		return h.local(ctx)
	case "relay":
		return h.relay(ctx)
	case "paramiko", "paramiko_ssh":
		if c := h.set.Config; c != nil && c.Behavior.Has(compat.ParamikoRemoved) {
			return nil, fmt.Errorf("the connection plugin '%s' was not found", plugin)
		}
	}
	_, piped := pipePlugins[short]
	if h.Agentless(ctx, plugin) {
		return nil, &NotBuiltIn{Connection: plugin}
	}
	t := &Target{Fleet: fleet.Target{Name: h.name}}
	o := &t.Fleet.SSH
	if piped {
		err = h.pipeOptions(ctx, short, o)
	} else {
		err = h.sshOptions(ctx, short, o)
	}
	if err != nil {
		return nil, err
	}
	if h.set.Login.Host != nil {
		h.set.Login.Host(o)
	}
	if t.Become, err = h.become(ctx, o.User, o.Timeout+becomeExtraTimeout); err != nil {
		return nil, err
	}
	if err := h.agent(ctx, &t.Fleet); err != nil {
		return nil, err
	}
	if err := h.fallback(ctx, short, t); err != nil {
		return nil, err
	}
	if b := t.Become; b != nil && (b.User == "root" || b.User == "" && b.Plugin == nil) {
		t.Fleet.Enrol.AsRoot = b
	}
	if piped { // nothing is installed in what may be gone tomorrow
		t.Fleet.Transient, t.Fleet.HasPlugin = enrol.TransientAlways, h.set.installed(short).exists
		t.InContainer = pipePlugins[short].collection != ""
	}
	if h.set.Login.Passive {
		makePassive(&t.Fleet)
	}
	return t, nil
}

// makePassive applies Login.Passive.
func makePassive(t *fleet.Target) {
	t.Transient = ""
	t.Fallback = fleet.NoFallback
	t.Enrol.Passive = true
	t.Enrol.Keep = true
	t.Enrol.AsRoot = nil
	t.SSH.Retries = 0
	t.SSH.Ask = nil
}

// local is the controller itself.
func (h *Host) local(ctx context.Context) (*Target, error) {
	seconds, err := h.optionText(ctx, "connection", "local", "become_success_timeout", nil)
	if err != nil {
		return nil, err
	}
	n, _ := strconv.Atoi(seconds) // less than 1: the default
	b, err := h.become(ctx, h.set.Login.LocalUser, time.Duration(max(n, 0))*time.Second)
	if err != nil {
		return nil, err
	}
	if b != nil {
		strip, err := h.optionBool(ctx, "connection", "local", "become_strip_preamble")
		if err != nil {
			return nil, err
		}
		b.KeepPreamble = !strip
	}
	return &Target{Local: true, Become: b}, nil
}

// agentSetting returns the first of the host's variables that is set, or else the setting.
func (h *Host) agentSetting(ctx context.Context, name string, variables ...string) (string, error) {
	s, err := h.Text(ctx, variables...)
	if err != nil || s != "" || h.set.Config == nil {
		return s, err
	}
	if v := h.set.Config.Get(name); v != nil {
		return value.Str(v), nil
	}
	return "", nil
}

// agent fills in which agent is wanted on the host: the configuration's
// settings, which variables of the host override.
func (h *Host) agent(ctx context.Context, t *fleet.Target) error {
	var bad firstError
	set := func(name string, variables ...string) string {
		s, err := h.agentSetting(ctx, name, variables...)
		bad.keep(err)
		return s
	}
	switch mode := set("VOLANT_AGENT", "volant_agent"); {
	case mode == "transient":
		t.Transient = enrol.TransientAlways
	case mode != "" && mode != "resident" && mode != "none":
		bad.keep(invalidSetting(mode, "agent", "resident, transient or none"))
	case h.set.Check:
		t.Transient = enrol.TransientAbsent
	}
	if p := set("VOLANT_AGENT_PORT", "volant_agent_port"); p != "" {
		n, err := strconv.Atoi(p)
		if err != nil || n < 0 || n > 65535 {
			bad.keep(invalidSetting(p, "agent_port", "a number from 0 to 65535"))
		}
		t.Enrol.Port = n
	}
	switch upgrade := set("VOLANT_AGENT_UPGRADE", "volant_agent_upgrade"); upgrade {
	case "manual":
		t.Enrol.Keep = true
	case "", "auto":
	default:
		bad.keep(invalidSetting(upgrade, "agent_upgrade", "auto or manual"))
	}
	var err error
	t.Enrol.Limits, err = h.limits(ctx)
	bad.keep(err)
	switch way := set("VOLANT_ROUTE", "volant_route", "volant_reach"); way {
	case "", "direct":
	case fleet.WayRelay, fleet.WayAny:
		t.Way = way
	default:
		bad.keep(invalid(way, "volant_route"))
	}
	t.Enrol.Listen = set("VOLANT_AGENT_LISTEN", "volant_agent_listen")
	if ttl := set("VOLANT_ENROLLMENT_TTL", "volant_enrollment_ttl", "volant_enrol_ttl"); ttl != "" {
		days, err := strconv.Atoi(ttl)
		if err != nil || days < 1 || days > maxLease {
			bad.keep(invalidSetting(ttl, "enrollment_ttl", "a number of days from 1 to "+strconv.Itoa(maxLease)))
		}
		t.Enrol.TTLSeconds = int64(days) * 24 * 60 * 60
	}
	return bad.err
}

// maxLease is the longest lease of an enrolment, in days.
const maxLease = 36500

// invalid is the error of a variable whose value cannot be used.
func invalid(v any, variable string) error {
	return fmt.Errorf("Invalid value %q for %s.", value.Str(v), variable) //nolint:staticcheck // shown to users
}

// invalidSetting is invalid for a setting that a variable of the host can override.
func invalidSetting(v, setting, valid string) error {
	return fmt.Errorf("%w This variable, or the setting %s, must be %s.", invalid(v, "volant_"+setting), setting, valid) //nolint:staticcheck // shown to users
}

// secret passes passwords to Settings.Secret, if that is set.
func (h *Host) secret(texts ...string) {
	if h.set.Secret != nil && slices.ContainsFunc(texts, func(text string) bool { return text != "" }) {
		h.set.Secret(texts...)
	}
}
