package reach

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"volant/actions"
	"volant/bootstrap"
	"volant/internal/py/shlex"
)

// pipePlugins are connections by a program of the controller's that runs a
// command at the target, with standard input and output: the agent lives in
// that pipe for the run (the way "ssh", without SSH).
var pipePlugins = map[string]func(p *pipe) []string{
	"chroot": func(p *pipe) []string {
		return []string{cmp.Or(p.text("ansible_chroot_exe"), "chroot"), p.host, "/bin/sh", "-c"}
	},
	"docker": func(p *pipe) []string { return p.container("docker", "ansible_docker_extra_args", "-u") },
	"podman": func(p *pipe) []string {
		return p.container(cmp.Or(p.text("ansible_podman_executable"), "podman"), "ansible_podman_extra_args", "--user")
	},
	// command is Volant's own: volant_command is the program with its arguments, and the command line
	// for the target's sh is appended.
	"command": func(p *pipe) []string { return p.words("volant_command") },
}

// builtin returns the short name of a connection or become plugin that Volant implements, whether it
// is from ansible-core or from a collection.
func builtin(name string) string {
	short := actions.Short(name)
	for _, c := range []string{"community.general.", "community.docker.", "containers.podman.", "volant."} {
		if s, ok := strings.CutPrefix(short, c); ok {
			return s
		}
	}
	return short
}

// pipe is what such a connection is made of.
type pipe struct {
	*Host
	ctx        context.Context //nolint:containedctx // lives as long as one call
	host, user string
	firstError
}

func (p *pipe) text(names ...string) string {
	s, err := p.Text(p.ctx, names...)
	p.keep(err)
	return s
}

func (p *pipe) words(name string) []string {
	words, err := shlex.Split(p.text(name))
	if err != nil {
		p.keep(fmt.Errorf("%s: %w", name, err))
	}
	return words
}

func (p *pipe) container(program, extra, userFlag string) []string {
	args := append([]string{program}, p.words(extra)...)
	args = append(args, "exec", "-i")
	if p.user != "" {
		args = append(args, userFlag, p.user)
	}
	return append(args, p.host, "/bin/sh", "-c")
}

// pipeOptions fills in how to run commands at a target of a pipe plugin.
func (h *Host) pipeOptions(ctx context.Context, plugin string, o *bootstrap.Options) error {
	p := &pipe{Host: h, ctx: ctx}
	p.host = cmp.Or(p.text("ansible_"+plugin+"_host", "ansible_host"), h.name)
	p.user = cmp.Or(p.text("ansible_"+plugin+"_user", "ansible_user"), h.keywords.RemoteUser)
	o.Host, o.User, o.Timeout, o.Log = plugin+":"+p.host, p.user, h.set.Login.Timeout, h.set.Log
	o.Command = pipePlugins[plugin](p)
	if p.err == nil && (len(o.Command) == 0 || strings.TrimSpace(o.Command[0]) == "") {
		return fmt.Errorf("the connection '%s' needs volant_command", plugin)
	}
	return p.err
}
