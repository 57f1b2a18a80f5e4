package doccmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"volant/actions"
	"volant/controller/cli"
	"volant/controller/events"
	"volant/controller/plugindoc"
	"volant/controller/usererr"
	"volant/internal/lazyregexp"
	"volant/internal/py/pyjson"
	"volant/internal/py/value"
)

// docOptions are those of ansible-doc.
type docOptions struct {
	cli.VerbosityOptions
	ModulePath     []string `short:"M" sep:"none" help:"Search these directories for modules first."`
	PlaybookDir    string   `help:"Use this directory as the playbook directory, and search its library, filter_plugins and other plugin directories."`
	Type           string   `short:"t" default:"module" help:"Plugin type, or role or keyword."`
	JSON           bool     `short:"j" help:"Print JSON."`
	Snippet        bool     `short:"s" help:"Show a snippet for a playbook (inventory, lookup, module)."`
	RolesPath      []string `short:"r" sep:"none" help:"Search these directories for roles first."`
	EntryPoint     string   `short:"e" help:"Show only this role entry point."`
	MetadataDump   bool     `help:"Print the documentation of all plugin types as JSON."`
	NoFailOnErrors bool     `name:"no-fail-on-errors" help:"With --metadata-dump: report errors in the JSON instead of failing."`
	List           bool     `short:"l" help:"List plugins with short descriptions. Arguments select collections."`
	ListFiles      bool     `short:"F" name:"list_files" aliases:"list-files" help:"List plugins with their files."`
	Version        bool     `help:"Show the version."`
	Plugin         []string `arg:"" optional:"" help:"Modules or plugins."`
}

func docMain(ctx context.Context, p *cli.Process, args []string) error {
	var opt docOptions
	if err := cli.Parse(p, &opt, "Show documentation.", args); err != nil {
		return err
	}
	j, err := cli.Configure(p, opt.Verbose)
	if err != nil {
		return err
	}
	j.Greet()
	lib, err := Library(j, j.PlaybookDir(opt.PlaybookDir), opt.ModulePath...)
	switch {
	case err != nil:
		return err
	case lib == nil:
		return cli.PlainError("No documentation is available because ansible-core is not installed. Run `volant setup` to install it.")
	}
	lib.Warn = func(text string) { j.Display.Note("%s", text) }
	lib.Deprecated = func(collection, text, version, date string) {
		j.Display.Deprecate(events.Deprecation{Msg: text, Collection: collection, Version: version, Date: date})
	}
	for _, m := range opt.ModulePath {
		for _, d := range filepath.SplitList(m) {
			lib.ModulePath = append(lib.ModulePath, j.Absolute(d))
		}
	}
	d := &docReport{Session: j, lib: lib, opt: &opt, look: docLook(j, lib.Union.Core().Version)}
	listing := opt.List || opt.ListFiles
	switch {
	case opt.MetadataDump:
		return d.dump()
	case !listing && len(opt.Plugin) == 0:
		return cli.OptionsError("Missing name(s), incorrect options passed for detailed documentation.")
	case opt.Type == "keyword":
		return d.keywords(ctx, listing)
	case opt.Type == "role" && listing:
		return d.listRoles(ctx)
	case opt.Type == "role":
		return d.showRoles(ctx)
	case listing:
		return d.list(ctx)
	}
	return d.show(ctx)
}

// Library is where documentation is found; nil where there is no
// ansible-core at all. playbookDir may be empty.
func Library(p *cli.Session, playbookDir string, modulePath ...string) (*plugindoc.Library, error) {
	var dirs, collections []string
	if playbookDir != "" {
		dirs, collections = []string{playbookDir}, []string{filepath.Join(playbookDir, "collections")}
	}
	u, err := p.Modules(modulePath, dirs...)
	if err != nil || u == nil {
		return nil, err
	}
	paths := map[string][]string{"doc_fragments": p.Config.Strings("DOC_FRAGMENT_PLUGIN_PATH")}
	for _, kind := range plugindoc.Types {
		setting := strings.ToUpper(kind) + "_PLUGIN_PATH"
		if kind != "become" {
			setting = "DEFAULT_" + setting
		}
		paths[kind] = p.Config.Strings(setting)
	}
	return &plugindoc.Library{
		Union: u, Behavior: p.Config.Behavior, Dirs: dirs, Collections: append(collections, p.Config.Strings("COLLECTIONS_PATHS")...), Paths: paths,
		HasAction: func(name string) bool {
			_, ok := actions.Lookup(name)
			return ok
		},
	}, nil
}

// docReport makes the outputs of the doc command.
type docReport struct {
	*cli.Session
	lib  *plugindoc.Library
	opt  *docOptions
	look *plugindoc.Look
}

// docLook is how documentation looks here.
func docLook(p *cli.Session, version string) *plugindoc.Look {
	return &plugindoc.Look{
		NoColor: p.Config.Bool("ANSIBLE_NOCOLOR"), Columns: p.Display.Columns, Verbose: p.Display.Verbosity > 0,
		Site: p.Config.String("DOCSITE_ROOT_URL"), Version: version, Behavior: p.Config.Behavior,
		Paint: func(text, setting string) string {
			color := setting
			if strings.HasPrefix(setting, "COLOR_") {
				color = p.Config.String(setting)
			}
			p.Display.Colors[setting] = color
			return p.Display.Paint(text, setting)
		},
	}
}

// collectionPattern is the name of a collection.
var collectionPattern = lazyregexp.New(`^[A-Za-z_]\w*\.[A-Za-z_]\w*$`)

// json shows a document for a program.
func (d *docReport) json(v *value.Dict) {
	d.Display.Print(pyjson.Indented(v, pyjson.Style{ASCII: true}), "")
}

func (d *docReport) list(ctx context.Context) error {
	for _, name := range d.opt.Plugin {
		if !collectionPattern.MatchString(name) {
			return cli.PlainError("Invalid collection name (must be of the form namespace.collection): %s", name)
		}
		if !slices.Contains([]string{"ansible.builtin", "ansible.legacy"}, name) && d.lib.Union.CollectionDir(name) == "" {
			return usererr.New(usererr.Generic, value.Pos{}, "Cannot use supplied collection '%s'.", name).
				Because(fmt.Errorf("unable to locate collection %s", name))
		}
	}
	entries := d.lib.List(d.opt.Type, d.opt.Plugin, !d.opt.ListFiles)
	if d.opt.JSON {
		out := value.NewDict(len(entries))
		for _, e := range entries {
			out.Set(e.Name, map[bool]string{true: e.File, false: e.Summary}[d.opt.ListFiles])
		}
		d.json(out)
		return nil
	}
	if len(entries) == 0 {
		return nil
	}
	width := 0
	for _, e := range entries {
		width = max(width, len(e.Name))
	}
	limit := d.look.Columns - width - 5
	var lines, gone []string
	for _, e := range entries {
		text := cmp.Or(e.File, "None")
		if !d.opt.ListFiles {
			if text = d.look.Markup(e.Summary); len([]rune(text)) > limit {
				text = string([]rune(text)[:limit]) + "..."
			}
		}
		name := e.Name
		short, old := strings.CutPrefix(name, "ansible.builtin._")
		if old {
			name = "ansible.builtin." + short
		}
		line := fmt.Sprintf("%-*s %-*s", width, name, limit, text)
		if old {
			gone = append(gone, line)
		} else {
			lines = append(lines, line)
		}
	}
	if len(gone) > 0 {
		lines = append(append(lines, "\nDEPRECATED:"), gone...)
	}
	return d.Page(ctx, d.Config, d.Display, strings.Join(lines, "\n"))
}

func (d *docReport) show(ctx context.Context) error {
	all := value.NewDict(0)
	var text []string
	for _, name := range d.opt.Plugin {
		doc, err := d.lib.Load(d.opt.Type, name)
		switch {
		case errors.Is(err, plugindoc.ErrNotFound):
			d.Display.Note("%s", err)
			continue
		case err != nil:
			return cli.PlainError("%s %s Missing documentation (or could not parse documentation): %s", d.opt.Type, name, err)
		}
		switch {
		case d.opt.JSON:
			all.Set(name, doc.Data())
			continue
		case d.opt.Snippet && !slices.Contains(plugindoc.SnippetTypes, d.opt.Type):
			return cli.PlainError("Snippets are only available for the following plugin types: %s", strings.Join(plugindoc.SnippetTypes, ", "))
		case d.opt.Snippet:
			s, err := doc.Snippet(d.look, name)
			if err != nil {
				d.Display.Note("Unable to construct a snippet for '%s': %s", name, err)
				continue
			}
			text = append(text, s)
		default:
			s, err := doc.Text(d.look)
			if err != nil {
				return cli.PlainError("Unable to retrieve documentation from '%s': %s", name, err)
			}
			text = append(text, s)
		}
	}
	if d.opt.JSON {
		d.json(all)
		return nil
	}
	if len(text) == 0 {
		return nil
	}
	return d.Page(ctx, d.Config, d.Display, strings.Join(text, ""))
}
