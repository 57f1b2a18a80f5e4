package playbookcmd

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"strconv"
	"strings"

	"volant/controller/cli"
	"volant/controller/engine/run"
	"volant/controller/report/record/recording"
)

// consoleOptions are those of ansible-console.
type consoleOptions struct {
	cli.VerbosityOptions
	cli.InventoryOptions
	cli.RunOptions
	cli.VaultOptions   `group:"Vault options"`
	cli.ConnectOptions `group:"Connection options"`
	cli.BecomeOptions  `group:"Privilege escalation options"`

	PlaybookDir string `help:"Use this directory as the playbook directory."`
	TaskTimeout int    `help:"Task timeout in seconds."`
	Step        bool   `help:"Ignored, as in ansible-console."`
	Version     bool   `help:"Show the version."`
	Pattern     string `arg:"" optional:"" help:"Initial host pattern. Default: all."`
}

// console runs one ad-hoc task after another.
type console struct {
	*runner
	tracker *tracker
	task    adhocOptions // the next one, as the commands so far have set it
	request run.Request  // with the passwords
}

// consoleMain reads commands and runs them until there are no more.
func consoleMain(ctx context.Context, p *cli.Process, args []string) error {
	var opt consoleOptions
	if err := cli.Parse(p, &opt, "Run tasks interactively.", args); err != nil {
		return err
	}
	t := &tracker{}
	p.Observer = t
	j, err := t.runner(p, opt.Verbose)
	if err != nil {
		return err
	}
	if err := j.forksGiven(opt.RunOptions); err != nil {
		return err
	}
	j.Greet()
	c := &console{runner: j, tracker: t, task: adhocOptions{
		VerbosityOptions: opt.VerbosityOptions, InventoryOptions: opt.InventoryOptions, RunOptions: opt.RunOptions, VaultOptions: opt.VaultOptions,
		ConnectOptions: opt.ConnectOptions, BecomeOptions: opt.BecomeOptions, PlaybookDir: opt.PlaybookDir, TaskTimeout: opt.TaskTimeout, Pattern: cmp.Or(opt.Pattern, "all"),
	}}
	p.Command = "adhoc" // as which each task is on record
	t.recording = recording.SecretsOnly(j.Project)
	if err := c.prepare(ctx); err != nil {
		return err
	}
	if opt.ListHosts {
		return j.listHosts(c.task.Pattern)
	}
	signal.Reset(os.Interrupt) // it ends the task, not the console
	defer c.KeepConnections()()
	return c.loop(ctx)
}

// prepare asks for passwords and reads the inventory, once for all tasks.
func (c *console) prepare(ctx context.Context) error {
	c.request.Login = cli.Login(c.task.ConnectOptions, c.task.BecomeOptions)
	if err := c.AskPasswords(ctx, &c.request.Login, c.task.ConnectOptions, c.task.BecomeOptions); err != nil {
		return err
	}
	if err := c.RegisterInputSecrets(ctx); err != nil {
		return err
	}
	if err := c.LoadSecrets(ctx, c.task.VaultOptions); err != nil {
		return err
	}
	if err := c.Gather(ctx, c.task.ExtraVars, c.task.Inventory, c.PlaybookDir(c.task.PlaybookDir), c.task.FlushCache); err != nil {
		return err
	}
	return c.Limit(c.task.Limit, c.task.Pattern)
}

// loop runs what is typed, or what standard input holds.
func (c *console) loop(ctx context.Context) error {
	in := newConsoleInput(c)
	fmt.Fprint(c.Direct(), "Welcome to the ansible console. Type help or ? to list commands.\n\n")
	for ctx.Err() == nil {
		line, err := in.line(ctx, c.prompt())
		if err != nil || !c.command(ctx, strings.TrimSpace(line)) {
			break
		}
	}
	fmt.Fprint(c.Direct(), "\nAnsible-console was exited.\n")
	return ctx.Err()
}

// prompt returns the prompt, which has the user, the hosts and the forks of the next task.
func (c *console) prompt() string {
	hosts, _ := c.Inventory.Select(c.task.Pattern) // none match if it cannot be read
	text := fmt.Sprintf("%s@%s (%d)[f:%d]", cmp.Or(c.task.User, run.UserName()), c.task.Pattern, len(hosts), c.forks())
	if c.task.Become && slices.Contains([]string{"", "root"}, c.task.BecomeUser) {
		return c.Display.Paint(text+"# ", "error")
	}
	return c.Display.Paint(text+"$ ", "highlight")
}

func (c *console) forks() int {
	if c.task.Forks != nil {
		return *c.task.Forks
	}
	return c.Config.Int("DEFAULT_FORKS")
}

// command runs one line, and reports whether to continue.
func (c *console) command(ctx context.Context, line string) bool {
	word := line[:len(line)-len(strings.TrimLeft(line, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_"))]
	arg := strings.TrimSpace(line[len(word):])
	switch {
	case line == "", line[0] == '#':
	case line[0] == '!':
		c.run(ctx, "shell", strings.TrimSpace(line[1:]))
	case line[0] == '?':
		c.help(ctx, strings.TrimSpace(line[1:]))
	case word == "help":
		c.help(ctx, arg)
	case word == "exit", line == "EOF":
		return false
	case word == "shell":
		c.run(ctx, "shell", arg)
	case consoleSettings[word] != nil:
		if usage := consoleSettings[word](c, arg); usage != "" {
			c.Display.Print(usage, "")
		}
	default:
		module, rest, _ := strings.Cut(line, " ")
		if !c.isModule(module) {
			module, rest = "shell", line
		}
		c.run(ctx, module, strings.TrimSpace(rest))
	}
	return true
}

// isModule reports whether a module or an action has the name.
func (c *console) isModule(name string) bool {
	dir := cmp.Or(c.PlaybookDir(c.task.PlaybookDir), c.Dir)
	u, err := c.Modules(c.task.ModulePath, dir)
	if err != nil {
		return false
	}
	names, end := c.Names(u, dir)
	defer end()
	names.AddDir(dir)
	names.Sink = nil // a program may have any name
	resolved, ok, err := names.Action(name, nil)
	if ok && u == nil { // without ansible-core every name resolves
		ok = name == "meta" || strings.HasPrefix(name, "include_") || strings.HasPrefix(name, "import_") || c.Have(names).Action(resolved, nil) == ""
	}
	return ok && err == nil
}

// run runs one task on the hosts, as the ad-hoc command does.
func (c *console) run(ctx context.Context, module, args string) {
	ctx, stop := signal.NotifyContext(ctx, os.Interrupt)
	defer stop()
	opt := c.task
	opt.Module, opt.Args = module, args
	c.request.Login.User, c.request.Login.Become, c.request.Login.BecomeUser, c.request.Login.BecomeMethod = opt.User, opt.Become, opt.BecomeUser, opt.BecomeMethod
	r := c.request
	opt.InventoryOptions.Into(&r)
	r.FlushCache = false // it was, at the start
	opt.RunOptions.Into(&r)
	c.recording = c.tracker.recording.Another(c.Environment(), c.Command, []string{opt.Pattern, "-m", module, "-a", args})
	c.recording.Open(c.Project)
	err := c.recording.Report(c.Project, "")
	if err == nil {
		err = c.adhocRun(ctx, &opt, r)
	}
	(&tracker{recording: c.recording}).End(c.Process, c.ShowResult(ctx, err), err)
}

// consoleSettings are the commands that run nothing. Each returns the message to print.
var consoleSettings = map[string]func(c *console, arg string) string{
	"cd": func(c *console, arg string) string {
		if arg == "" || arg == "/" || arg == "*" {
			arg = "all"
		}
		hosts, err := c.Inventory.Select(arg)
		if err != nil || len(hosts) == 0 {
			return "no host matched"
		}
		c.task.Pattern = arg
		return ""
	},
	"list": func(c *console, arg string) string {
		var names []string
		switch arg {
		case "":
			hosts, _ := c.Inventory.Select(c.task.Pattern) // as the prompt
			for _, h := range hosts {
				names = append(names, h.Name)
			}
		case "groups":
			for _, g := range c.Inventory.Groups() {
				names = append(names, g.Name)
			}
			slices.Sort(names)
		default:
			return consoleHelp["list"]
		}
		return strings.Join(names, "\n")
	},
	"forks":  forksCommand,
	"serial": forksCommand,
	"verbosity": func(c *console, arg string) string {
		return number(arg, 0, "verbosity", func(n int) { c.Display.Verbosity, c.task.Verbose = n, n })
	},
	"timeout": func(c *console, arg string) string {
		return number(arg, 0, "timeout", func(n int) { c.task.TaskTimeout = n })
	},
	"remote_user":   text("remote_user", func(c *console) *string { return &c.task.User }),
	"become_user":   text("become_user", func(c *console) *string { return &c.task.BecomeUser }),
	"become_method": text("become_method", func(c *console) *string { return &c.task.BecomeMethod }),
	"become":        toggle("become", "", func(c *console) *bool { return &c.task.Become }),
	"check":         toggle("check", "check mode changed to ", func(c *console) *bool { return &c.task.Check }),
	"diff":          toggle("diff", "diff mode changed to ", func(c *console) *bool { return &c.task.Diff }),
}

func forksCommand(c *console, arg string) string {
	return number(arg, 1, "forks", func(n int) { c.task.Forks = &n })
}

// number sets an integer option whose minimum is least.
func number(arg string, least int, name string, set func(int)) string {
	n, err := strconv.Atoi(arg)
	if err != nil || n < least {
		return "Usage: " + name + " NUMBER (at least " + strconv.Itoa(least) + ")"
	}
	set(n)
	return ""
}

func text(name string, of func(*console) *string) func(*console, string) string {
	return func(c *console, arg string) string {
		if arg == "" {
			return "Usage: " + name + " NAME. Current value: " + cmp.Or(*of(c), "as configured")
		}
		*of(c) = arg
		return ""
	}
}

// toggle sets a boolean option. If said is not empty, the reply is that text and the new value.
func toggle(name, said string, of func(*console) *bool) func(*console, string) string {
	return func(c *console, arg string) string {
		if arg == "" {
			return "Usage: " + name + " yes|no"
		}
		on := slices.Contains([]string{"y", "yes", "on", "1", "true", "t"}, strings.ToLower(arg))
		*of(c) = on
		if said == "" {
			return ""
		}
		return said + map[bool]string{true: "True", false: "False"}[on]
	}
}
