package configcmd

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"sort"
	"strings"

	"golang.org/x/sys/unix"

	"volant/controller/cli"
	"volant/controller/engine/run"
	"volant/controller/project/compat"
	"volant/controller/project/config"
	"volant/controller/project/lang/yaml"
	"volant/controller/project/usererr"
	"volant/controller/report/events"
	"volant/internal/py/pyjson"
	"volant/internal/py/value"
)

type configCommon struct {
	cli.VerbosityOptions
	Config string   `short:"c" help:"Configuration file. Default: the first one found."`
	Type   string   `short:"t" help:"The plugin type to show. Defaults to 'all' from core_behavior 2.22, and to 'base' before."`
	Args   []string `arg:"" optional:"" help:"Plugin names, with --type."`
}

// configMain shows and checks the configuration.
func configMain(ctx context.Context, p *cli.Process, args []string) error {
	var opt struct {
		List struct {
			configCommon
			Format string `short:"f" enum:"json,yaml" default:"yaml" help:"Format: json or yaml."`
		} `cmd:"" help:"List all available settings."`
		Dump struct {
			configCommon
			OnlyChanged bool   `aliases:"changed-only" help:"Show only settings that differ from the default."`
			Format      string `short:"f" enum:"json,yaml,display" default:"display" help:"Format: json, yaml or display."`
		} `cmd:"" help:"Show the current settings."`
		View struct {
			configCommon
		} `cmd:"" help:"Show the configuration file."`
		Init struct {
			configCommon
			Format   string `short:"f" enum:"ini,env,vars" default:"ini" help:"Format: ini, env or vars."`
			Disabled bool   `help:"Comment out every entry."`
		} `cmd:"" help:"Print an initial configuration."`
		Validate struct {
			configCommon
			Format string `short:"f" enum:"ini,env" default:"ini" help:"What to check: ini or env."`
		} `cmd:"" help:"Check the configuration file or the environment."`
	}
	if err := cli.Parse(p, &opt, "View the configuration.", args); err != nil {
		return err
	}
	action := p.Action
	common := map[string]*configCommon{
		"list": &opt.List.configCommon, "dump": &opt.Dump.configCommon,
		"view": &opt.View.configCommon, "init": &opt.Init.configCommon, "validate": &opt.Validate.configCommon,
	}[action]
	if common.Config != "" {
		if err := useConfig(p, common.Config); err != nil {
			return err
		}
	}
	j, err := cli.ConfigureQuietly(p, common.Verbose) // these commands help to correct the file
	if err != nil {
		return err
	}
	c, d := j.Config, j.Display
	if c.IsSet("DEFAULT_LOCAL_TMP") {
		_ = os.MkdirAll(c.String("DEFAULT_LOCAL_TMP"), 0o700) // as ansible-config does; nothing here needs it
	}
	if common.Type == "" {
		common.Type = "base"
		if c.Behavior.Has(compat.ConfigDefaultsToAll) {
			common.Type = "all"
		}
	}
	r := configReport{c: c, kind: common.Type, names: common.Args, warn: d.Note}
	core, coreErr := j.CoreProgram("ansible-config")
	if coreErr == nil {
		core.UseProject()
	}
	options := slices.Repeat([]string{"--verbose"}, common.Verbose)
	switch {
	case action == "init" && coreErr != nil:
		return coreErr
	case action == "init":
		options = append(options, "--format="+opt.Init.Format)
		if opt.Init.Disabled {
			options = append(options, "--disabled")
		}
		return core.Exec(ctx, coreArguments(action, r.kind, r.names, options...)...)
	case action == "list" && coreErr == nil:
		options = append(options, "--format="+opt.List.Format)
		return core.Exec(ctx, coreArguments(action, r.kind, r.names, options...)...)
	}

	j.Greet()
	if coreErr != nil && !errors.Is(coreErr, cli.ErrNoCore) { // Volant knows most settings itself
		d.Note("Cannot load the descriptions of ansible-core's settings: %s", coreErr)
	}
	if action == "view" {
		return r.view(ctx, p, d)
	}
	if r.plugins, err = r.loadPlugins(ctx, core); err != nil {
		return err
	}
	switch action {
	case "list":
		text, err := r.list(opt.List.Format)
		if err != nil {
			return err
		}
		return p.Page(ctx, c, d, text)
	case "validate":
		return r.validate(p, d, opt.Validate.Format)
	}
	text, err := r.dump(opt.Dump.Format, opt.Dump.OnlyChanged, p)
	if err != nil {
		return err
	}
	return p.Page(ctx, c, d, text)
}

// useConfig makes file the configuration file, as ANSIBLE_CONFIG does.
func useConfig(p *cli.Process, file string) error {
	if !filepath.IsAbs(file) {
		file = filepath.Join(p.Dir, file)
	}
	if unix.Access(file, unix.R_OK) != nil {
		return cli.OptionsError("The provided configuration file is missing or not accessible: %s", file)
	}
	getenv := p.Getenv
	p.Getenv = func(name string) (string, bool) {
		if name == "ANSIBLE_CONFIG" {
			return file, true
		}
		return getenv(name)
	}
	return nil
}

// configReport makes the outputs of the config command.
type configReport struct {
	c       *config.Config
	kind    string              // base, all, or a kind of plugin
	names   []string            // of the plugins on the command line
	plugins map[string][]plugin // by kind
	warn    func(format string, args ...any)
}

// coreArguments returns the command line of an action of ansible-config. It always has the type,
// whose default depends on core_behavior and not on the installed version.
func coreArguments(action, kind string, names []string, options ...string) []string {
	args := append([]string{action, "--type=" + kind}, options...)
	if len(names) == 0 {
		return args
	}
	return slices.Concat(args, []string{"--"}, names)
}

func (r configReport) base() bool { return r.kind == "base" || r.kind == "all" }

// settings are ansible-core's settings; our own have their own section.
func (r configReport) settings() []config.Setting {
	var out []config.Setting
	for _, s := range r.c.Settings() {
		if !s.Own() && !strings.HasPrefix(s.Name, "_Z_") && r.c.Listed(s.Name) {
			out = append(out, s)
		}
	}
	return out
}

// entry is one setting with its value.
type configEntry struct {
	name  string
	value config.Value
}

func (e configEntry) dict() *value.Dict {
	return value.DictOf("name", e.name, "value", e.value.Value, "origin", e.value.Origin)
}

// required is the origin that is shown for an option that must be set and is not.
const required = "REQUIRED"

// set tells whether somebody set it.
func (e configEntry) set() bool { return !e.value.IsDefault() && e.value.Origin != required }

func (e configEntry) line() string {
	return fmt.Sprintf("%s(%s) = %s", e.name, e.value.Origin, value.Str(e.value.Value))
}

func (r configReport) entries(changed bool) []configEntry {
	out := []configEntry{{"CONFIG_FILE", r.c.Lookup("CONFIG_FILE")}}
	for _, s := range r.settings() {
		v := r.c.Lookup(s.Name)
		if s.Type == config.TmpPath {
			if dir, ok := v.Value.(string); ok {
				v.Value = fmt.Sprintf("%s/ansible-local-%d%08x", dir, os.Getpid(), rand.Uint32()) //nolint:gosec // a name to show
			}
		}
		out = append(out, configEntry{s.Name, v})
	}
	sort.Slice(out, func(i, j int) bool { return out[i].name < out[j].name })
	if !changed {
		return out
	}
	kept := out[:0]
	for _, e := range out {
		if !e.value.IsDefault() {
			kept = append(kept, e)
		}
	}
	return kept
}

// pluginEntries are the options of one plugin.
func (r configReport) pluginEntries(p plugin, changed bool) ([]configEntry, error) {
	var out []configEntry
	for _, s := range p.options {
		v, err := r.c.Value(s.Setting)
		if err != nil {
			return nil, err
		}
		if s.required && v.Value == nil && v.IsDefault() {
			v.Origin = required
		}
		if s.other != nil && v.IsDefault() {
			v.Value = s.other
		}
		if e := (configEntry{s.Name, v}); !changed || e.set() {
			out = append(out, e)
		}
	}
	sort.Slice(out, func(i, j int) bool { return out[i].name < out[j].name })
	return out, nil
}

func (r configReport) kinds() []string {
	switch r.kind {
	case "base":
		return nil
	case "all":
		return configTypes[2:]
	}
	return []string{r.kind}
}

func (r configReport) dump(format string, changed bool, p *cli.Process) (string, error) {
	var lines []string
	list := &value.List{}
	if r.base() {
		for _, e := range r.entries(changed) {
			lines = append(lines, e.line())
			list.Items = append(list.Items, e.dict())
		}
		lines = append(lines, "\nGALAXY_SERVERS:\n")
		byServer := value.NewDict(0)
		for _, server := range r.servers() {
			entries, err := r.serverEntries(server)
			if err != nil {
				return "", err
			}
			all := &value.List{}
			for _, e := range entries {
				d := e.dict()
				d.Set("type", nil)
				all.Items = append(all.Items, d)
			}
			byServer.Set(server, all)
			lines = append(lines, "\n"+server+"\n"+strings.Repeat("=", len(server)))
			sort.Slice(entries, func(i, j int) bool { return entries[i].name < entries[j].name })
			for _, e := range entries {
				if !changed || e.set() {
					lines = append(lines, e.line())
				}
			}
		}
		list.Items = append(list.Items, value.DictOf("GALAXY_SERVERS", byServer))
	}
	for _, kind := range r.kinds() {
		var own []string
		ownList := &value.List{}
		for _, plugin := range r.plugins[kind] {
			entries, err := r.pluginEntries(plugin, changed)
			if err != nil {
				return "", err
			}
			if len(entries) == 0 {
				continue
			}
			name := plugin.name
			own = append(own, "\n"+name+":\n"+strings.Repeat("_", len(name)))
			items := &value.List{}
			for _, e := range entries {
				own = append(own, e.line())
				items.Items = append(items.Items, e.dict())
			}
			ownList.Items = append(ownList.Items, value.DictOf(name, items))
		}
		if r.kind != "all" {
			lines, list.Items = append(lines, own...), append(list.Items, ownList.Items...)
			continue
		}
		if !changed || len(own) > 0 {
			lines = append(lines, "\n"+strings.ToUpper(kind)+":\n"+strings.Repeat("=", len(kind)))
			lines = append(lines, own...)
		}
		list.Items = append(list.Items, value.DictOf(strings.ToUpper(kind)+"_PLUGINS", ownList))
	}
	switch format {
	case "json":
		return pyjson.Indented(list, pyjson.Style{ASCII: true}), nil
	case "yaml":
		return yaml.Dump(list, dumpStyle())
	}
	return strings.Join(lines, "\n"), nil
}

// dumpStyle is the YAML style of the config command: it escapes characters that are not
// ASCII.
func dumpStyle() yaml.Style {
	s := yaml.Block(2)
	s.AllowUnicode = false
	return s
}

func (r configReport) view(ctx context.Context, p *cli.Process, d *events.Display) error {
	if r.c.File == "" {
		return &cli.Exit{Code: run.CodeError, Err: usererr.New(usererr.Generic, value.Pos{}, "Invalid or no config file was supplied")}
	}
	data, err := os.ReadFile(r.c.File)
	if err != nil {
		return usererr.New(usererr.Generic, value.Pos{}, "Failed to open config file: %s", err)
	}
	return p.Page(ctx, r.c, d, string(data))
}

// validate reports unknown settings in the configuration file and the environment.
func (r configReport) validate(p *cli.Process, d *events.Display, format string) error {
	keys, env := map[string]map[string]bool{}, map[string]bool{}
	know := func(s config.Setting) {
		for _, e := range s.Ini {
			if keys[e.Section] == nil {
				keys[e.Section] = map[string]bool{}
			}
			keys[e.Section][strings.ToLower(e.Key)] = true
		}
		for _, n := range s.Env {
			env[n] = true
		}
	}
	for _, s := range r.c.Settings() {
		if r.base() && !r.c.Removed(s.Name) || s.Own() {
			know(s)
		}
	}
	if r.base() {
		for _, server := range r.servers() {
			for _, s := range serverSettings(server, r.c) {
				know(s)
			}
		}
	}
	for _, kind := range r.kinds() {
		for _, plugin := range r.plugins[kind] {
			for _, s := range plugin.options {
				know(s.Setting)
			}
		}
	}
	found := false
	unknown := func(format string, args ...any) {
		found = true
		d.Error(usererr.New(usererr.Generic, value.Pos{}, format, args...), true)
	}
	switch format {
	case "ini":
		for _, s := range r.c.FileSections() {
			if keys[s.Name] == nil {
				unknown("Found unknown section '%s' in '%s.", s.Name, r.c.File)
				continue
			}
			for _, k := range s.Keys {
				if !keys[s.Name][k] {
					unknown("Found unknown key '%s' in section '%s' in '%s.", k, s.Name, r.c.File)
				}
			}
		}
	case "env":
		for _, kv := range os.Environ() {
			name, _, _ := strings.Cut(kv, "=")
			if !strings.HasPrefix(name, "ANSIBLE_") || strings.HasPrefix(name, "ANSIBLE_TEST_") ||
				strings.HasPrefix(name, "ANSIBLE_LINT_") || name == "ANSIBLE_CONFIG" || name == "ANSIBLE_DEV_HOME" {
				continue
			}
			if !env[name] {
				unknown("Found unknown environment variable '%s'.", name)
			}
		}
	}
	if found {
		return &cli.Exit{Code: run.CodeError}
	}
	d.Print("All configurations seem valid!", "")
	return nil
}
