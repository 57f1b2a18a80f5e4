package run

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"slices"

	"volant/controller/link/reach"
	"volant/controller/project/inventory"
	"volant/controller/project/lang/compile"
	"volant/controller/project/lang/playbook"
)

// The built-in plugins of these kinds.
var (
	Connections = reach.Connections()
	Becomes     = becomeMethods()
	Strategies  = []string{"linear", "free", "host_pinned", "debug"}
	Shells      = []string{"sh", "csh", "fish"} // of logins; the agent needs none
	Caches      = []string{"memory", "jsonfile"}
)

// Have describes what can run here.
func (p *Project) Have(names *compile.Catalog) *compile.Have {
	return &compile.Have{
		Catalog: names, Natives: nativeModules(),
		Filter: p.Engine.HasFilter, Test: p.Engine.HasTest, Lookup: p.Engine.HasLookup,
		Python: p.plugins != nil, Connections: Connections, Becomes: Becomes, Strategies: Strategies, Shells: Shells, Caches: Caches,
		Configured: map[string][]string{
			"strategy": p.Config.Strings("DEFAULT_STRATEGY_PLUGIN_PATH"), "connection": p.Config.Strings("DEFAULT_CONNECTION_PLUGIN_PATH"),
			"become": p.Config.Strings("BECOME_PLUGIN_PATH"), "cache": p.Config.Strings("DEFAULT_CACHE_PLUGIN_PATH"),
			"terminal": p.Config.Strings("DEFAULT_TERMINAL_PLUGIN_PATH"), "vars": p.Config.Strings("DEFAULT_VARS_PLUGIN_PATH"),
		},
	}
}

// preflight reports the parts of the playbooks that cannot run here, before any host is connected. A
// playbook that does not load is left for the run to report.
func (r *Prepared) preflight(ctx context.Context) error {
	p := r.project
	loader, names := *r.Loader, r.Names
	var plays []*playbook.Play
	var dirs []string
	loaded := true
	for i, f := range r.request.Playbooks {
		book, err := loader.Quiet().Load(f)
		if i == 0 { // only its plugins apply from the start
			names = names.Fork()
			loader.Plugins = names
		}
		if err != nil {
			loaded = false
			break // nor do those behind it run
		}
		plays = append(plays, book.Plays...)
		dirs = append(dirs, filepath.Dir(p.Absolute(f)))
	}
	support := p.RequiredPlugins(ctx, names, p.Inventory, r.store.WithoutPlugins(), r.login)
	support.Dirs = dirs
	var selected []*inventory.Host
	hosts := func(play *playbook.Play) bool {
		found := p.Inventory.Peek(play.Values.Hosts...)
		selected = append(selected, found...)
		return len(found) > 0
	}
	warn := cmp.Or(r.request.Unsupported, p.Config.String("VOLANT_UNSUPPORTED")) == "warn"
	found := compile.Check(&loader, plays, r.Compile, support, hosts)
	if loaded {
		r.suggestTags(&loader, plays)
	}
	r.hideHosts(selected)
	if err := requireGroups(p); err != nil {
		return err
	}
	return compile.Report(found, warn, p.tell())
}

// suggestTags names the tags of --tags and --skip-tags that look misspelled. ansible-core has no
// such message, so it is neither a warning nor an event.
func (r *Prepared) suggestTags(loader *playbook.Loader, plays []*playbook.Play) {
	wanted := TagList(nil, slices.Concat(r.request.Tags, r.request.SkipTags))
	if len(wanted) == 0 {
		return
	}
	found, complete := compile.SuggestTags(loader, plays, wanted)
	tasks := "No task"
	if !complete {
		tasks = "No task that is known before the run"
	}
	for _, s := range found {
		r.project.Display.Suggest(fmt.Sprintf("%s has the tag %q.", tasks, s.Unknown), s)
	}
}
