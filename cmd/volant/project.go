package main

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"strings"

	"volant/controller/config"
	"volant/controller/events"
	"volant/controller/run"
	"volant/controller/union"
	"volant/controller/usererr"
	"volant/internal/procs"
	"volant/internal/py/value"
)

// project is a process that has loaded its configuration, with the project that it works on.
type project struct {
	*process
	*run.Project
	prompt *prompter // nil: there is no terminal
}

// configure reads the configuration and makes the display.
func configure(p *process, verbose int) (*project, error) {
	cfg, err := config.Load(config.Source{Getenv: p.getenv, Dir: p.dir, Home: p.home})
	if err != nil { // so early ansible-core has another form, too
		fmt.Fprintf(p.stderr, "ERROR: %s\n", strings.TrimSpace(usererr.Verbose(err)))
		return nil, &exit{code: run.CodeOptions}
	}
	j := newProject(p)
	j.Config = cfg
	log := openLog(p, cfg.String("DEFAULT_LOG_PATH"), cfg.Strings("DEFAULT_LOG_FILTER"))
	d := events.NewDisplay(p.stdout, p.stderr, log)
	d.Verbosity = verbose + cfg.Int("DEFAULT_VERBOSITY")
	d.LogVerbosity = cfg.Int("LOG_VERBOSITY")
	d.Color = (p.color || cfg.Bool("ANSIBLE_FORCE_COLOR")) && !cfg.Bool("ANSIBLE_NOCOLOR")
	if p.width > 0 {
		d.Columns = max(79, p.width-1)
	}
	d.Deprecations = cfg.Bool("DEPRECATION_WARNINGS")
	d.VerboseErr = cfg.Bool("VERBOSE_TO_STDERR")
	d.Debugging = cfg.Bool("DEFAULT_DEBUG")
	d.Colors = colors(cfg)
	j.Display, p.display = d, d
	if p.observer != nil {
		p.observer.Configured(j.Project)
	}
	j.warnDeprecatedOptions()
	return j, nil
}

// newProject is a project without its configuration.
func newProject(p *process) *project {
	j := &project{process: p, prompt: newPrompter(p)}
	program, _ := os.Executable()
	j.Project = &run.Project{Surroundings: run.Surroundings{
		Dir: p.dir, Home: p.home, Getenv: p.getenv, Stderr: fileOf(p.stderr), Program: program, Release: p.app.Release, Agents: p.app.Agents(), Ask: j.questions(),
		FewHosts: procs.Limit, Lease: p.lease, SharedCores: p.sharedCores,
	}}
	return j
}

// questions are how a run asks on this process's terminal.
func (p *project) questions() run.Questions {
	q := run.Questions{Passphrase: p.passphrases()}
	t := p.prompt
	if t != nil {
		q.Keys = t.keys
		q.Line = func(ctx context.Context, text string, echo bool, seconds int) (string, error) {
			answer, err := t.ask(ctx, text, echo, seconds)
			if !echo {
				p.hide(answer)
			}
			return answer, err
		}
	} else if p.stdin != nil { // what a step or the debugger is told may come from a file
		t = &prompter{in: p.stdin, out: p.stdout, lines: bufio.NewReader(p.stdin)}
	}
	if t != nil {
		q.Input = func(ctx context.Context, text string) (string, error) { return t.ask(ctx, text, true, 0) }
	}
	return q
}

// passphrases asks for passphrases as ssh does: on the terminal, else with the
// user's SSH_ASKPASS; nil when there is neither.
func (p *project) passphrases() func(ctx context.Context, prompt string) (string, error) {
	program, _ := p.getenv("SSH_ASKPASS")
	require, _ := p.getenv("SSH_ASKPASS_REQUIRE")
	_, display := p.getenv("DISPLAY")
	_, wayland := p.getenv("WAYLAND_DISPLAY")
	graphic := program != "" && require != "never" && (display || wayland || require == "force")
	if graphic && (p.prompt == nil || require == "force" || require == "prefer") {
		return func(ctx context.Context, prompt string) (string, error) {
			out, err := exec.CommandContext(ctx, program, prompt).Output()
			return strings.TrimRight(string(out), "\r\n"), err
		}
	}
	if p.prompt == nil {
		return nil
	}
	secret := p.asking()
	return func(ctx context.Context, prompt string) (string, error) {
		return p.prompt.exclusive(func() (string, error) { return secret.ask(ctx, prompt) })
	}
}

// colorNames are the events whose colours can be set.
var colorNames = []string{
	"changed", "debug", "deprecate", "diff_add", "diff_lines", "diff_remove", "error", "highlight", "included", "ok",
	"skip", "unreachable", "verbose", "warn",
}

func colors(cfg *config.Config) map[string]string {
	out := map[string]string{}
	for _, n := range colorNames {
		out[n] = cfg.String("COLOR_" + strings.ToUpper(n))
	}
	return out
}

// greet shows which configuration is in use.
func (p *project) greet() {
	if p.Display.Verbosity >= 2 {
		p.Display.Print(p.banner(), "verbose")
	}
	if p.Config.File != "" {
		p.Display.Verbose(1, fmt.Sprintf("Using %s as config file", p.Config.File))
	} else {
		p.Display.Verbose(1, "No config file found; using defaults")
	}
	for _, w := range p.Config.Warnings() {
		p.Display.Note("%s", w)
	}
	for _, d := range p.Config.Deprecations() {
		p.Display.Deprecated(d)
	}
}

// banner is what --version prints under the names of ansible-core's commands.
func (p *project) banner() string {
	file := p.Config.File
	if file == "" {
		file = "None"
	}
	self, _ := os.Executable()
	name := strings.TrimPrefix(p.name, "volant ")
	return fmt.Sprintf("%s [core %s]\n  config file = %s\n  configured module search path = %s\n  ansible collection location = %s\n  executable location = %s\n  volant version = %s",
		name, union.CoreVersion, file, value.Repr(value.Strings(p.Config.Strings("DEFAULT_MODULE_PATH")...)),
		strings.Join(p.Config.Strings("COLLECTIONS_PATHS"), ":"), self, p.Release)
}

// secrets loads the vault's passwords.
func (p *project) secrets(ctx context.Context, opt vaultOptions) error {
	return p.Secrets(ctx, vaultWanted(p.process, p.Config, opt), p.asking().terminal(ctx))
}

// playbookDir is the directory that stands for a playbook's; given is the
// option's.
func (p *project) playbookDir(given string) string {
	dir := cmp.Or(given, p.Config.String("PLAYBOOK_DIR"))
	if dir == "" {
		return ""
	}
	return p.Absolute(dir)
}

// warnDeprecatedOptions tells of options given that go away.
func (p *project) warnDeprecatedOptions() {
	for _, name := range p.optionsGiven {
		if use := p.app.Commands[p.command].Deprecated[name]; use != "" {
			p.Display.Deprecated(usererr.Deprecation{Version: "2.23", Error: usererr.Error{
				Msg: fmt.Sprintf("The '%s' argument is deprecated.", name), Help: "Use " + use + " instead.",
			}})
		}
	}
}

// callbacks returns the loader of the callbacks that write to this process's streams.
func (p *project) callbacks() *callbackLoader {
	return &callbackLoader{Project: p.Project, Stdout: p.stdout, Streams: p.process}
}
