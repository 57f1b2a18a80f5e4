package playbookcmd

import (
	"cmp"
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"unicode/utf8"

	"volant/controller/cli"
	"volant/controller/project/inventory"
	"volant/controller/server/setup/jobs"
	"volant/controller/server/web/client"
)

// withOn are the options that each command accepts with --on. All others are refused. --verbose and
// --grouped apply to the local display (but see launchOptions); the rest are sent to the server.
var withOn = map[string][]string{
	"playbook": {"--on", "--reason", "--ignore-windows", "--verbose", "--limit", "--check", "--diff", "--extra-vars", "--tags", "--skip-tags", "--inventory", "--ref", "--grouped"},
	"plan": {
		"--on", "--reason", "--verbose", "--limit", "--check", "--diff", "--extra-vars", "--tags", "--skip-tags", "--inventory", "--ref", "--format", "--detailed-exitcode",
	},
	"adhoc": {
		"--on", "--reason", "--ignore-windows", "--verbose", "--limit", "--check", "--diff",
		"--module-name", "--args", "--become", "--become-user", "--forks", "--task-timeout", "--one-line", "--grouped",
	},
}

// runSettings change where, as whom or how far a local run goes. The server takes them from the
// project's own ansible.cfg.
var runSettings = []string{
	"DEFAULT_HOST_LIST", "INVENTORY_ENABLED", "INVENTORY_IGNORE_EXTS", "INVENTORY_IGNORE_PATTERNS",
	"DEFAULT_TRANSPORT", "DEFAULT_REMOTE_USER", "DEFAULT_REMOTE_PORT", "DEFAULT_BECOME", "DEFAULT_BECOME_USER", "DEFAULT_BECOME_METHOD",
	"DEFAULT_FORKS", "DEFAULT_STRATEGY", "DEFAULT_GATHERING", "DEFAULT_FORCE_HANDLERS", "ANY_ERRORS_FATAL", "TASK_TIMEOUT", "ENABLE_TASK_DEBUGGER",
	"DEFAULT_NO_LOG", "DEFAULT_NO_TARGET_SYSLOG",
}

// alone refuses options that need --on.
func (o *onOptions) alone() error {
	if o.Reason != "" || o.Anyway {
		return cli.UsageError("--reason and --ignore-windows require --on")
	}
	return nil
}

// playbookLaunch returns the request that a playbook command line stands for.
func (p *runner) playbookLaunch(ctx context.Context, c *client.Client, opt *playbookOptions) (*client.Launch, error) {
	l, err := p.launch(opt.InventoryOptions, opt.RunOptions, opt.onOptions)
	if err != nil {
		return nil, err
	}
	if opt.Diff && !opt.Check { // the server runs every check with --diff
		return nil, cli.UsageError("--diff cannot be used with --on unless --check is given; set diff in the job instead")
	}
	if len(opt.Playbook) == 1 {
		l.Project, l.Job, _ = strings.Cut(opt.Playbook[0], "/")
	}
	if !pathElement(l.Project) || !pathElement(l.Job) {
		return nil, cli.UsageError("with --on, specify one job as PROJECT/JOB, such as infra/site")
	}
	if err := p.launchOptions(ctx, c, l, opt); err != nil {
		return nil, err
	}
	return l, cli.SetPrompts(ctx, p.Session, c, l, opt.ExtraVars)
}

// adhocLaunch returns the request that an adhoc command line stands for.
func (p *runner) adhocLaunch(opt *adhocOptions) (*client.Launch, error) {
	l, err := p.launch(opt.InventoryOptions, opt.RunOptions, opt.onOptions)
	if err != nil {
		return nil, err
	}
	command := &client.Command{
		Module: cmp.Or(opt.Module, p.Config.String("DEFAULT_MODULE_NAME")), Args: cmp.Or(opt.Args, p.Config.String("DEFAULT_MODULE_ARGS")),
		Become: opt.Become, BecomeUser: opt.BecomeUser, Diff: opt.Diff, Timeout: opt.TaskTimeout, OneLine: opt.OneLine,
	}
	l.Job, l.Command = jobs.AdhocName, command
	l.Project, command.Pattern, _ = strings.Cut(opt.Pattern, "/")
	switch {
	case !pathElement(l.Project) || len(inventory.SplitPatterns(command.Pattern)) == 0:
		return nil, cli.UsageError("with --on, specify the hosts as PROJECT/PATTERN, such as infra/web")
	case opt.TaskTimeout < 0:
		return nil, cli.UsageError("--task-timeout must not be negative")
	case !utf8.ValidString(command.Args): // JSON would change it
		return nil, cli.UsageError("with --on, the module's arguments must be valid UTF-8")
	case opt.Forks != nil:
		command.Forks = *opt.Forks
		return l, p.forksGiven(opt.RunOptions)
	}
	return l, nil
}

func pathElement(name string) bool {
	return strings.Trim(name, ".") != "" && !strings.Contains(name, "/")
}

// launch refuses what the server could not run exactly, and returns the part of the request that
// both commands have.
func (p *runner) launch(hosts cli.InventoryOptions, how cli.RunOptions, on onOptions) (*client.Launch, error) {
	for _, option := range p.LongOptions {
		if !slices.Contains(withOn[p.Command], option) {
			return nil, cli.UsageError("%s cannot be used with --on, because the project on the server controls it. Supported options: %s",
				option, strings.Join(withOn[p.Command][1:], ", "))
		}
	}
	if slices.ContainsFunc(p.Args, func(arg string) bool { return !utf8.ValidString(arg) }) {
		return nil, cli.UsageError("with --on, arguments must be valid UTF-8")
	}
	patterns := inventory.SplitPatterns(hosts.Limit)
	if p.Gave("--limit") && len(patterns) == 0 { // also under the names of ansible-core's commands
		return nil, cli.UsageError("--limit is empty; omit it to run on all hosts")
	}
	for pattern := range strings.FieldsSeq(strings.Join(patterns, " ")) {
		if strings.HasPrefix(strings.TrimLeft(pattern, "!&"), "@") {
			return nil, cli.UsageError("--limit @FILE cannot be used with --on; list the hosts instead")
		}
	}
	return &client.Launch{Limit: hosts.Limit, Check: how.Check, Reason: on.Reason, Anyway: on.Anyway}, p.localSettings()
}

// localSettings refuses settings that would narrow a local run, since the server does not get them.
func (p *runner) localSettings() error {
	refuse := func(name string) error {
		return cli.UsageError("the setting %s (%s) cannot be used with --on, because the server would ignore it", name, p.Config.Lookup(name).Origin)
	}
	if slices.ContainsFunc(p.Config.Strings("TAGS_RUN"), func(tag string) bool { return tag != "all" && tag != "" }) {
		return refuse("TAGS_RUN")
	}
	if strings.Join(p.Config.Strings("TAGS_SKIP"), "") != "" {
		return refuse("TAGS_SKIP")
	}
	var inFile []string
	for _, name := range runSettings {
		switch {
		case !p.Config.IsSet(name):
		case p.Config.Lookup(name).Origin == p.Config.File:
			inFile = append(inFile, name)
		default:
			return refuse(name)
		}
	}
	// The file of a project needs no note, because the server has its own copy.
	_, err := os.Stat(filepath.Join(filepath.Dir(p.Config.File), jobs.Name))
	inProject := err == nil
	if len(inFile) > 0 && !inProject {
		p.Display.Note("The server uses the project's own ansible.cfg. These settings of %s are not sent: %s.", p.Config.File, strings.Join(inFile, ", "))
	}
	return nil
}
