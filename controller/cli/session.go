package cli

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"strings"

	"volant/actions"
	"volant/controller/engine/run"
	"volant/controller/project/compat"
	"volant/controller/project/config"
	"volant/controller/project/usererr"
	"volant/controller/report/callbacks"
	"volant/controller/report/events"
	"volant/internal/procs"
)

// Session is a process that has loaded its configuration, with the project that it works on.
type Session struct {
	*Process
	*run.Project
	Prompt *Prompter // nil: there is no terminal
	// UnknownSettings are the keys and variables that are meant for Volant and have no effect.
	UnknownSettings []*usererr.Error
}

// Configure reads the configuration and makes the display. An unknown setting is an error, because
// a run would otherwise go ahead without the protection that it was meant to turn on.
func Configure(p *Process, verbose int) (*Session, error) {
	j, err := ConfigureQuietly(p, verbose)
	if err != nil {
		return nil, err
	}
	if len(j.UnknownSettings) == 0 {
		return j, nil
	}
	unknown := j.UnknownSettings[0]
	text := unknown.Msg
	if !unknown.Pos.IsZero() { // without an excerpt, because the lines around it may have secrets
		text = fmt.Sprintf("%s:%d: %s", unknown.Pos.File, unknown.Pos.Line, text)
	}
	return nil, &Exit{Code: run.CodeOptions, Err: &usererr.Error{Msg: text, Suggestion: unknown.Suggestion}}
}

// ConfigureQuietly is Configure for a command that reports Session.UnknownSettings itself.
func ConfigureQuietly(p *Process, verbose int) (*Session, error) {
	src := config.Source{Getenv: p.Getenv, Dir: p.Dir, Home: p.Home}
	j := newProject(p)
	p.lock.reset()
	cfg, err := config.Load(src)
	if err != nil { // so early ansible-core has another form, too
		j.Config = config.Salvage(src)
		j.SelectBehavior()
		err = cmp.Or(j.Config.Check(), err)
		fmt.Fprintf(p.Stderr, "ERROR: %s\n", strings.TrimSpace(usererr.Verbose(err)))
		return nil, &Exit{Code: run.CodeOptions}
	}
	j.Config = cfg
	j.UnknownSettings = cfg.FindUnknown(os.Environ())
	lockErr := j.applyLock()
	if err := j.prepareImageBuild(); err != nil {
		return nil, err
	}
	j.SelectBehavior()
	log := openLog(p, cfg.String("DEFAULT_LOG_PATH"), cfg.Strings("DEFAULT_LOG_FILTER"))
	d := events.NewDisplay(p.Stdout, p.Stderr, log)
	d.Behavior, d.Masker = cfg.Behavior, j.Masker
	j.Masker.SetAutomatic(cfg.Behavior.Has(compat.MaskKnownSecrets))
	d.Verbosity = verbose + cfg.Int("DEFAULT_VERBOSITY")
	d.LogVerbosity = cfg.Int("LOG_VERBOSITY")
	d.Color = (p.Color || cfg.Bool("ANSIBLE_FORCE_COLOR")) && !cfg.Bool("ANSIBLE_NOCOLOR")
	if p.width > 0 {
		d.Columns = max(79, p.width-1)
	}
	d.Deprecations = cfg.Bool("DEPRECATION_WARNINGS")
	d.VerboseErr = cfg.Bool("VERBOSE_TO_STDERR")
	d.Debugging = cfg.Bool("DEFAULT_DEBUG")
	d.Colors = colors(cfg)
	d.Remedy, d.Suggests = j.Remedy, true
	j.Display, p.display = d, d
	j.ExposeCommands()
	if p.Observer != nil {
		p.Observer.Configured(j.Project)
	}
	if lockErr != nil {
		return nil, lockErr
	}
	j.warnDeprecatedOptions()
	return j, nil
}

// newProject is a project without its configuration.
func newProject(p *Process) *Session {
	j := &Session{Process: p, Prompt: newPrompter(p)}
	program, _ := os.Executable()
	j.Project = &run.Project{Surroundings: run.Surroundings{
		Dir: p.Dir, Home: p.Home, Getenv: p.Getenv, Stderr: FileOf(p.Stderr), Program: program, Release: p.App.Release, Agents: p.App.Agents(), Ask: j.questions(),
		FewHosts: procs.Limit, Lease: p.Lease, SharedCores: p.SharedCores, Masker: p.secrets(), AsCore: !p.ownName(),
	}}
	return j
}

// questions returns the prompts of a run on this process's terminal.
func (p *Session) questions() run.Questions {
	q := run.Questions{Passphrase: p.passphrases()}
	t := p.Prompt
	if t != nil {
		q.Keys = func(ctx context.Context, text string, keys actions.Keys) (string, bool, error) {
			return t.keys(ctx, p.Masker.Mask(text), keys)
		}
		q.Line = func(ctx context.Context, text string, echo bool, seconds int) (string, error) {
			answer, err := t.Ask(ctx, p.Masker.Mask(text), echo, seconds)
			if !echo {
				p.Masker.Add(answer) // the play registers the answer that it accepts
			}
			return answer, err
		}
	} else if p.Stdin != nil { // what a step or the debugger is told may come from a file
		t = &Prompter{in: p.Stdin, out: p.Stdout}
	}
	if t != nil {
		q.Input = func(ctx context.Context, text string) (string, error) {
			return t.Ask(ctx, p.Masker.Mask(text), true, 0)
		}
	}
	return q
}

// passphrases asks for passphrases as ssh does: on the terminal, else with the
// user's SSH_ASKPASS; nil when there is neither.
func (p *Session) passphrases() func(ctx context.Context, prompt string) (string, error) {
	program, _ := p.Getenv("SSH_ASKPASS")
	require, _ := p.Getenv("SSH_ASKPASS_REQUIRE")
	_, display := p.Getenv("DISPLAY")
	_, wayland := p.Getenv("WAYLAND_DISPLAY")
	graphic := program != "" && require != "never" && (display || wayland || require == "force")
	if graphic && (p.Prompt == nil || require == "force" || require == "prefer") {
		return func(ctx context.Context, prompt string) (string, error) {
			out, err := exec.CommandContext(ctx, program, prompt).Output()
			return strings.TrimRight(string(out), "\r\n"), err
		}
	}
	if p.Prompt == nil {
		return nil
	}
	secret := p.Passwords()
	return func(ctx context.Context, prompt string) (string, error) {
		return p.Prompt.exclusive(func() (string, error) { return secret.Ask(ctx, prompt) })
	}
}

// colorNames are the events whose colors can be set.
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

// Greet shows which configuration is in use.
func (p *Session) Greet() {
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

// LoadSecrets loads the vault's passwords.
func (p *Session) LoadSecrets(ctx context.Context, opt VaultOptions) error {
	return p.Secrets(ctx, VaultWanted(p.Process, p.Config, opt), p.Passwords().Terminal(ctx))
}

// PlaybookDir returns the directory that is used as the playbook directory. given is the value of the
// option.
func (p *Session) PlaybookDir(given string) string {
	dir := cmp.Or(given, p.Config.String("PLAYBOOK_DIR"))
	if dir == "" {
		return ""
	}
	return p.Absolute(dir)
}

// warnDeprecatedOptions warns about deprecated options on the command line.
func (p *Session) warnDeprecatedOptions() {
	for _, name := range p.optionsGiven {
		if use := p.App.Commands[p.Command].Deprecated[name]; use != "" {
			p.Display.Deprecated(usererr.Deprecation{Version: "2.23", Error: usererr.Error{
				Msg: fmt.Sprintf("The '%s' argument is deprecated.", name), Help: "Use " + use + " instead.",
			}})
		}
	}
}

// Callbacks returns the loader of the callbacks that write to this process's streams.
func (p *Session) Callbacks() *callbacks.Loader {
	return &callbacks.Loader{Project: p.Project, Stdout: p.Stdout, Streams: p.Process}
}
