package reach

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"volant/actions"
	"volant/bootstrap"
	"volant/controller/project/config"
	"volant/controller/project/lang/trust"
	"volant/internal/lazyregexp"
	"volant/internal/py/shlex"
	"volant/internal/py/value"
)

// A pipePlugin is a connection by a program on the controller that runs a command at the target,
// with standard input and output. The agent lives in that pipe for the run.
type pipePlugin struct {
	// collection has the plugin that this one stands in for. It is "" for Volant's own.
	collection string
	// command returns the program and its arguments, to which a command line for sh is appended.
	command func(p *pipe) []string
}

var pipePlugins = map[string]pipePlugin{
	"buildah": {collection: "containers.podman", command: (*pipe).buildah},
	"chroot":  {collection: "community.general", command: (*pipe).chroot},
	"docker":  {collection: "community.docker", command: (*pipe).docker},
	"incus":   {collection: "community.general", command: (*pipe).incus},
	"kubectl": {collection: "kubernetes.core", command: (*pipe).kubectl},
	"lxd":     {collection: "community.general", command: (*pipe).lxd},
	"podman":  {collection: "containers.podman", command: (*pipe).podman},
	"command": {command: (*pipe).custom},
}

// builtin returns the short name of a connection or become plugin that Volant implements, whether it
// is from ansible-core or from a collection.
func builtin(name string) string {
	short := actions.Short(name)
	for _, c := range []string{"community.general.", "community.docker.", "containers.podman.", "kubernetes.core.", "volant."} {
		if s, ok := strings.CutPrefix(short, c); ok {
			return s
		}
	}
	return short
}

// defaultShell is the shell that the agent's installation needs on every host.
const defaultShell = "/bin/sh"

// pipe reads the options of a pipePlugin for one host.
type pipe struct {
	*Host
	ctx        context.Context //nolint:containedctx // lives as long as one call
	plugin     string
	host, user string // as the command names them
	options    *bootstrap.Options
	firstError
}

// pipeOptions fills in how to run commands at a target of a pipe plugin.
func (h *Host) pipeOptions(ctx context.Context, plugin string, o *bootstrap.Options) error {
	p := &pipe{Host: h, ctx: ctx, plugin: plugin, options: o}
	o.Timeout, o.Log = h.set.Login.Timeout, h.set.Log
	o.Command = pipePlugins[plugin].command(p)
	o.Host, o.User = plugin+":"+p.host, p.user
	return p.err
}

// plainArgument matches a name or an address, which no program takes for an option.
var plainArgument = lazyregexp.New(`^(\w[\w.:/@-]*)?$`)

// argument returns the first of the variables that is set, or nil. A managed host may choose only a
// plain one: a container named "--privileged", or a chroot "/", would give it the controller.
func (p *pipe) argument(variables ...string) any {
	for _, name := range variables {
		v, chosen, err := p.getChosen(p.ctx, name)
		p.keep(err)
		if chosen && !onController[name] && !plainArgument.MatchString(value.Str(v)) {
			p.keep(refused(name))
		}
		if v != nil {
			return v
		}
	}
	return nil
}

// getChosen is get, and reports whether a managed host chose any part of the value.
func (h *Host) getChosen(ctx context.Context, name string) (v any, chosen bool, err error) {
	before := h.untrusted
	h.untrusted = false
	v, _, err = h.get(ctx, name)
	chosen = h.untrusted && v != nil && !trust.All(v)
	h.untrusted = h.untrusted || before
	return v, chosen, err
}

// raw returns an option of the plugin whose value a managed host may choose freely, or nil.
func (p *pipe) raw(option string) any {
	v, err := p.option(p.ctx, "connection", p.plugin, option, nil)
	p.keep(err)
	return v
}

// variable returns an option if a variable sets it, or else nil.
func (p *pipe) variable(option string) any {
	names := slices.Clone(config.PluginOption("connection", p.plugin, option).Vars)
	slices.Reverse(names)
	return p.argument(names...)
}

// value returns an option that becomes an argument, or nil.
func (p *pipe) value(option string) any {
	if v := p.variable(option); v != nil {
		return v
	}
	return p.raw(option)
}

func (p *pipe) text(option string) string { return textOf(p.value(option)) }

// textOf returns "" for nil.
func textOf(v any) string {
	if v == nil {
		return ""
	}
	return value.Str(v)
}

// loginFromOptions sets the host and the user from the options remote_addr and remote_user.
func (p *pipe) loginFromOptions() {
	p.host = cmp.Or(p.text("remote_addr"), p.name)
	p.user = cmp.Or(textOf(p.variable("remote_user")), p.keywords.RemoteUser, p.text("remote_user"))
}

// playAddress and playUser are what a plugin finds in ansible-core's play context, where the
// variables of ssh rank first.
func (p *pipe) playAddress() string {
	return cmp.Or(textOf(p.argument("ansible_ssh_host", "ansible_host")), p.name)
}

func (p *pipe) playUser() string {
	if v := p.argument("ansible_ssh_user", "ansible_user"); v != nil {
		return value.Str(v)
	}
	return p.keywords.RemoteUser
}

// shell returns the shell that ansible-core starts commands with.
func (p *pipe) shell() string {
	return cmp.Or(textOf(p.Host.variable(p.ctx, "ansible_shell_executable")), defaultShell)
}

// shellWords splits the text of an option as a shell does.
func (p *pipe) shellWords(option, text string) []string {
	words, err := shlex.Split(text)
	if err != nil {
		p.keep(fmt.Errorf("%s: %w", option, err))
	}
	return words
}

// spaceWords splits an option at each space. Quotes have no meaning there.
func (p *pipe) spaceWords(option string) []string {
	if text := p.text(option); text != "" {
		return strings.Split(text, " ")
	}
	return nil
}

// mapping returns an option that must be a mapping. It is empty if the option is not set.
func (p *pipe) mapping(option string) *value.Dict {
	v := p.raw(option)
	if d, ok := v.(*value.Dict); ok {
		return d
	}
	if v != nil {
		p.keep(fmt.Errorf("the option %s of the connection '%s' must be a mapping", option, p.plugin))
	}
	return value.NewDict(0)
}
