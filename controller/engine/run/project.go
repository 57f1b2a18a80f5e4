package run

import (
	"cmp"
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"

	"lukechampine.com/blake3"

	"volant/actions"
	"volant/bootstrap"
	"volant/controller/engine/ahead"
	"volant/controller/link/lease"
	"volant/controller/project/config"
	"volant/controller/project/inventory"
	"volant/controller/project/lang/playbook"
	"volant/controller/project/lang/template"
	"volant/controller/project/lang/vars"
	"volant/controller/project/lang/vault"
	"volant/controller/project/lang/yaml"
	"volant/controller/project/plugins"
	"volant/controller/project/secrecy"
	"volant/controller/project/union"
	"volant/controller/project/usererr"
	"volant/controller/report/events"
	"volant/controller/report/record"
	"volant/internal/jobenv"
	"volant/internal/masking"
	"volant/internal/py/pyjson"
	"volant/internal/py/value"
	"volant/internal/stopwatch"
	"volant/metrics"
)

// Surroundings describe the process environment of a run.
type Surroundings struct {
	Dir, Home string
	Getenv    func(string) (string, bool)
	Stderr    *os.File // of commands that lookups run before there are tasks; may be nil
	// Program is this program. It is started again to answer questions of ssh, and
	// as `Program worker` to work as another user on the controller.
	Program string
	Release string             // version of this program
	Agents  bootstrap.Binaries // programs for hosts
	Ask     Questions
	Lease   *lease.Lease // of a run that one of several servers started; else nil
	// AsCore says that the program was called by the name of one of ansible-core's commands.
	AsCore bool
	// BuildsImage says that the hosts or this machine become an image, so tasks keep no files.
	BuildsImage bool
	// SharedCores says that ansible-core is also looked for where `volant setup` puts it for
	// the machine and for the user's account, whatever Home and Getenv say.
	SharedCores bool
	// FewHosts, where set, is notified of plays on few hosts, see strategy.Options.
	FewHosts func() (over func())
	// Masker, where set, collects the secrets of the run.
	Masker *masking.Masker
	// Read, where set, is notified of each file of the operator's that the run reads. digest
	// is that of its bytes.
	Read func(path string, digest func() [32]byte)
}

// Questions prompt the user who started a run. Each may be nil if prompting is impossible.
type Questions struct {
	// Line shows text and reads a line, for at most seconds when above 0.
	Line func(ctx context.Context, text string, echo bool, seconds int) (string, error)
	// Input reads a line of standard input, be it a terminal or not.
	Input func(ctx context.Context, text string) (string, error)
	// Keys reads key by key.
	Keys func(ctx context.Context, text string, keys actions.Keys) (typed string, interactive bool, err error)
	// Passphrase prompts for the passphrase of a key.
	Passphrase func(ctx context.Context, text string) (string, error)
}

// Project is the state that all commands with hosts and files share.
type Project struct {
	Surroundings
	Config    *config.Config
	Display   *events.Display
	Vault     *vault.Vault
	Files     *yaml.Files
	Engine    *template.Engine
	Inventory *inventory.Inventory
	Extra     *value.Dict         // variables of -e
	Metrics   *metrics.Controller // nil: not measured
	Watch     *stopwatch.Watch    // nil without --profile
	Lock      string              // the digest of the active lock file, or ""

	Selection record.Selection // Limit sets it

	// CommandLine is plugins.Options.CommandLine. Set it before the inventory is read.
	CommandLine []string

	EnvironmentDir string // has what is installed from the active lock file

	// Trace and Withheld are set by a command that only inspects variables, and nil in runs. See
	// inventory.Options and template.Options.
	Trace    *inventory.Trace
	Withheld func(plugin string)

	plugins *plugins.Helper // nil before it is known where they are
	late    *lateSources    // stands in for them until then; may be nil

	store    *vars.Store // of the run; nil before there is one
	rejected []string    // the module reject list, which Modules reads
	messages messages
	kept     *keptLinks // nil: each run has its own connections
	ahead    *ahead.Run // of the run; nil: nothing is read ahead

	jobVars *value.Dict            // see vars.Options.Job
	hides   func(host string) bool // from jobenv.VisibleHosts; nil without it

	secrets *secrecy.Tracker            // marks results; nil without a Masker
	modules atomic.Pointer[union.Union] // the last result of Modules
	noCore  atomic.Bool                 // Modules found no ansible-core
}

// Secrets loads the vault's passwords, and makes what reads files and templates.
func (p *Project) Secrets(ctx context.Context, wanted vault.Wanted, ask vault.Terminal) error {
	p.Vault = vault.New()
	p.Vault.MatchID = p.Config.Bool("DEFAULT_VAULT_ID_MATCH")
	if _, err := p.Vault.Load(ctx, wanted, ask, p.tell()); err != nil {
		return err
	}
	p.Files = &yaml.Files{Behavior: p.Config.Behavior, Vault: p.Vault, Sink: p.tell(), Done: ctx.Done(), Secret: p.Masker.DiscoverValue, NoFastPaths: !p.fastPaths()}
	if p.Read != nil {
		p.Files.Seen = func(path string, data []byte) { p.Read(path, func() [32]byte { return blake3.Sum256(data) }) }
	}
	p.Files.Behavior = p.Config.Behavior
	p.Vault.OpenedString = func(plain string) { p.Masker.Discover(plain) }
	p.Vault.Opened = func(plain []byte) { p.Masker.Add(string(plain)) }
	for _, s := range p.Vault.Secrets() {
		p.Masker.DiscoverPassword(string(s.Key))
	}
	switch p.Config.String("DUPLICATE_YAML_DICT_KEY") {
	case "error":
		p.Files.Duplicates = yaml.DuplicatesError
	case "ignore":
		p.Files.Duplicates = yaml.DuplicatesIgnore
	}
	p.secrets = secrecy.NewTracker(p.Masker)
	p.NewEngine()
	return nil
}

// NewEngine replaces the template engine. An engine keeps the Python plugins of its first run, which
// end with that run, so call it before another Prepare.
func (p *Project) NewEngine() {
	p.Engine = template.New(template.Options{
		Behavior: p.Config.Behavior,
		Vault:    p.Vault, Dir: p.Dir, Stderr: p.Stderr, Sink: p.tell(), Getenv: p.Getenv,
		AllowBrokenConditionals: p.Config.Bool("ALLOW_BROKEN_CONDITIONALS"),
		StrictOldConditionals:   p.Config.RejectsBrokenConditionals(),
		Jinja2Native:            p.Config.Bool("DEFAULT_JINJA2_NATIVE"),
		StringTypeFilters:       p.Config.Strings("STRING_TYPE_FILTERS"),
		NullRepresentation:      p.Config.Get("DEFAULT_NULL_REPRESENTATION"),
		NoEmbeddedTemplates:     !p.Config.Bool("ALLOW_EMBEDDED_TEMPLATES"),
		ManagedString:           p.Config.String("DEFAULT_MANAGED_STR"),
		UntrustedTemplates:      p.Config.String("_TEMPLAR_UNTRUSTED_TEMPLATE_BEHAVIOR"),
		LaxUTF8:                 !p.Config.Bool("MODULE_STRICT_UTF8_RESPONSE"),
		NoCache:                 !p.fastPaths(),
		Settings:                settings{p},
		Masker:                  p.Masker,
		Secrets:                 p.secrets,
		Read:                    p.Read,
		Acted:                   func() { p.ahead.Acted() },
		Withheld:                p.Withheld,
		Plugins:                 latePlugins{p},
		Overrides:               latePlugins{p}.overrides,
		Lookups:                 latePlugins{p}.lookup,
	})
}

// Variables reads the options -e.
func (p *Project) Variables(opts []string) error {
	p.Extra = value.NewDict(0)
	text, _ := p.Getenv(jobenv.PublicVariables)
	public := strings.Split(text, "\n")
	for _, o := range opts {
		if o == "" {
			continue
		}
		var v any
		var err error
		shown := o
		switch o[0] {
		case '@':
			shown = "@" + p.Absolute(o[1:])
			v, _, err = p.Files.LoadFile(shown[1:])
		case '/', '.':
			return usererr.New(usererr.Options, value.Pos{}, "Please prepend extra_vars filename '%s' with '@'", o)
		case '[', '{':
			v, err = p.Files.LoadString(o, "<CLI option '-e'>")
		default:
			v, err = playbook.ParseKV(value.NewTemplate(o, value.Pos{File: "<CLI option '-e'>"}), false)
		}
		if err != nil {
			return err
		}
		d, ok := v.(*value.Dict)
		if !ok {
			return usererr.New(usererr.Options, value.Pos{}, "Invalid extra vars data supplied. '%s' could not be made into a dictionary", shown)
		}
		p.Extra = p.Trace.Combine(p.Extra, d, p.mergeHashes())
		for name, v := range d.All() {
			if text == "" || !slices.Contains(public, value.Str(name)) {
				p.Masker.AddPrecaution(v)
			}
		}
	}
	for _, text := range extraValues(p, jobenv.SecretVariables) {
		p.Masker.Register(text)
	}
	p.Masker.AddShort(extraValues(p, jobenv.UnrecordedVariables)...)
	unrecorded, _ := p.Getenv(jobenv.UnrecordedVariables)
	for name := range strings.SplitSeq(unrecorded, "\n") {
		p.secrets.MarkPassword(name, p.Extra.Lookup(name))
	}
	if text, _ := p.Getenv(jobenv.UnansweredSecret); text != "" {
		p.Masker.SetIncomplete()
	}
	if text, _ := p.Getenv(jobenv.AnsibleVariables); text != "" { // data: neither templates nor secrets
		v, _ := pyjson.DecodeString(text) // nil after an error
		d, ok := v.(*value.Dict)
		if !ok {
			return usererr.New(usererr.Options, value.Pos{}, "%s is not a JSON object. Only volant serve sets this variable.", jobenv.AnsibleVariables)
		}
		p.jobVars = d
		dropOwnTrigger(p)
	}
	return nil
}

// extraValues returns the texts of the variables of -e that an environment variable names.
func extraValues(p *Project, variable string) (texts []string) {
	names, _ := p.Getenv(variable)
	for name := range strings.SplitSeq(names, "\n") {
		if text, ok := value.Text(p.Extra.Lookup(name)); ok && name != "" {
			texts = append(texts, text)
		}
	}
	return texts
}

func (p *Project) mergeHashes() bool { return p.Config.String("DEFAULT_HASH_BEHAVIOUR") == "merge" }

// Absolute is path as the process that the run is in would open it.
func (s Surroundings) Absolute(path string) string {
	if strings.HasPrefix(path, "~/") {
		path = filepath.Join(s.Home, path[2:])
	}
	if !filepath.IsAbs(path) {
		path = filepath.Join(s.Dir, path)
	}
	return filepath.Clean(path)
}

// Gather reads the variables of -e and the inventory. Errors in the variables are reported after those
// in the inventory.
func (p *Project) Gather(ctx context.Context, extra, sources []string, playbookDir string, fresh bool) error {
	bad := p.Variables(extra)
	if err := p.Load(ctx, sources, playbookDir, fresh); err != nil {
		return err
	}
	return bad
}

// Load reads the inventory. playbookDir, where there is one, may hold inventory
// plugins; fresh has them read again what they cache.
func (p *Project) Load(ctx context.Context, sources []string, playbookDir string, fresh bool) error {
	if len(sources) == 0 {
		sources = p.Config.Strings("DEFAULT_HOST_LIST")
	}
	if p.late == nil {
		defer p.EarlyPlugins(playbookDir)()
	}
	opt := p.InventoryOptions(ctx)
	opt.Plugins, opt.NoCache = p.late, fresh
	inv, err := inventory.Load(ctx, sources, opt)
	p.Inventory = inv
	if ctx.Err() != nil { // what was interrupted is not an inventory that is wrong
		return ctx.Err()
	}
	return err
}

// InventoryOptions are what inventories of the project are read with.
func (p *Project) InventoryOptions(ctx context.Context) inventory.Options {
	return inventory.Options{
		Config: p.Config, Files: p.Files, Sink: p.tell(), Dir: p.Dir, Templar: templar{p.Engine}, Extra: p.Extra,
		VarsPlugins: newVarsPlugins(ctx, p), Trace: p.Trace, AllowEmptyLimit: p.AsCore,
		FindPython: func() string { return playbookPython(p) },
	}
}

// Limit restricts the hosts to patterns and warns or fails when none is left.
func (p *Project) Limit(subset, pattern string) error {
	// Hosts of a source that could not be read to its end are in no group.
	everyone, err := p.Inventory.Match("all")
	if err != nil {
		return err
	}
	none := len(everyone) == 0
	if none && p.Config.Bool("LOCALHOST_WARNING") && !slices.Contains([]string{"localhost", "127.0.0.1", "::1"}, pattern) {
		p.tell().Note("provided hosts list is empty, only localhost is available. Note that the implicit localhost does not match 'all'")
	}
	if subset != "" {
		if err := p.Inventory.Limit(subset); err != nil {
			return err
		}
		if names, _ := p.Getenv(inventory.HostNamesVariable); names == subset {
			p.Inventory.Only(strings.Split(names, ","))
		}
	}
	found, err := p.Inventory.Select(pattern)
	if err != nil {
		return err
	}
	if err := p.explainLimit(subset); err != nil {
		return err
	}
	if len(found) > 0 || none || p.HostsComeAndGo() {
		return nil
	}
	noTarget := &usererr.Error{Msg: "Specified inventory, host pattern and/or --limit leaves us with no hosts to target."}
	if s := p.Selection; s.LimitText != "" { // a page shows the error without the warnings before it
		noTarget.Help = cmp.Or(s.UnmatchedNote(), s.HeldNote())
	}
	return noTarget
}

// rollsBack reports whether the run is a rollback or its plan: see jobenv.RollbackGuard.
func rollsBack(p *Project) bool {
	mode, _ := p.Getenv(jobenv.Converge)
	return mode == jobenv.RollbackGuard
}

// HostsComeAndGo reports whether the run is of a job with converge: see jobenv.HostsComeAndGo.
func (p *Project) HostsComeAndGo() bool {
	_, set := p.Getenv(jobenv.HostsComeAndGo)
	return set
}

// RequestedLimit returns a limit without the hosts that a server has confined the run to.
func (p *Project) RequestedLimit(limit string) string {
	confined, _ := p.Getenv(jobenv.ConfinedLimit)
	if i := strings.LastIndex(limit, ",&@"); i > 0 && limit == confined {
		return limit[:i]
	}
	return limit
}

// Store makes the variables of a run whose playbook is in basedir; run are the
// magic variables that are the same for every task.
func (p *Project) Store(ctx context.Context, basedir string, run *value.Dict) *vars.Store {
	return vars.New(p.StoreOptions(ctx, basedir, run))
}

// StoreOptions are those of Store.
func (p *Project) StoreOptions(ctx context.Context, basedir string, run *value.Dict) vars.Options {
	return vars.Options{
		Config: p.Config, Inventory: p.Inventory, Dirs: inventory.NewVarsDirs(p.InventoryOptions(ctx), inventory.AtTask), Files: p.Files, Engine: p.Engine,
		Sink: p.tell(), Extra: extraWithTrigger(p), Job: p.jobVars, Run: run, Cache: p.cache(), Basedir: basedir, Home: p.Home,
	}
}

// forget clears the cached facts of every host.
func (p *Project) forget(store *vars.Store) {
	store.ClearFacts("localhost")
	for _, h := range p.Inventory.Hosts() {
		store.ClearFacts(h.Name)
	}
}
