package run

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"volant/controller/project/lang/compile"
	"volant/controller/project/lang/playbook"
	"volant/controller/project/lang/vars"
	"volant/internal/py/value"
)

// PlaybookDirs are the directories whose `collections` come before those of the
// configuration.
func (p *Project) PlaybookDirs(names []string) []string {
	var dirs []string
	for _, name := range names {
		path := p.Absolute(name)
		if _, err := os.Stat(path); err != nil {
			continue // a collection's
		}
		if real, err := filepath.EvalSymlinks(path); err == nil {
			path = real
		}
		dirs = append(dirs, filepath.Dir(path))
	}
	return dirs
}

// Loader reads playbooks.
func (p *Project) Loader(ctx context.Context, store *vars.Store, names *compile.Catalog) *playbook.Loader {
	cfg := playbook.Config{
		RolesPath: p.Config.Strings("DEFAULT_ROLES_PATH"), InvalidTaskAttrFailed: p.Config.Bool("INVALID_TASK_ATTRIBUTE_FAILED"),
		Extensions: p.Config.Strings("YAML_FILENAME_EXTENSIONS"),
		Combine:    func(a, b *value.Dict) *value.Dict { return p.Trace.Combine(a, b, p.mergeHashes()) },
	}
	if p.Trace != nil {
		cfg.Derived = p.Trace.Derive
	}
	if p.Config.IsSet("DEFAULT_PRIVATE_ROLE_VARS") {
		b := p.Config.Bool("DEFAULT_PRIVATE_ROLE_VARS")
		cfg.PrivateRoleVars = &b
	}
	for keyword, setting := range playDefaults {
		if v := p.Config.Get(setting); v != nil {
			cfg.PlayDefaults.Set(keyword, v, value.Pos{})
		}
	}
	return &playbook.Loader{
		Behavior: p.Config.Behavior,
		Dir:      p.Dir, Home: p.Home, Getenv: p.Getenv, Files: p.Files, Render: vars.NewRenderer(ctx, store, p.Engine), Plugins: names, Sink: p.tell(), Config: cfg,
		Hosts: func(patterns []string) error {
			_, err := p.Inventory.Select(patterns...)
			return err
		},
		Variables: func(play *playbook.Play) error {
			_, err := store.Play(play, "", nil).For(ctx, "", nil, nil)
			return err
		},
	}
}

// playDefaults are the settings for keywords of a play. Only older versions have them.
var playDefaults = map[playbook.Keyword]string{
	playbook.FactPath:      "DEFAULT_FACT_PATH",
	playbook.GatherSubset:  "DEFAULT_GATHER_SUBSET",
	playbook.GatherTimeout: "DEFAULT_GATHER_TIMEOUT",
}

// TagList joins the tags of the configuration with those of an option that was given
// any number of times, each time several separated by commas.
func TagList(configured, given []string) []string {
	given = append(slices.Clone(configured), given...)
	var out []string
	seen := map[string]bool{}
	for _, g := range given {
		for t := range strings.SplitSeq(g, ",") {
			if t = strings.TrimSpace(t); t != "" && !seen[t] {
				seen[t] = true
				out = append(out, t)
			}
		}
	}
	return out
}

// RunVars are the magic variables of a run that has no tags.
func (p *Project) RunVars(r *Request) *value.Dict { return p.runVars(r, nil, nil) }

// runVars are the magic variables that are the same for every task.
func (p *Project) runVars(r *Request, tags, skip []string) *value.Dict {
	if len(tags) == 0 {
		tags = []string{"all"}
	}
	release := p.Config.Behavior.Release()
	v := strings.Split(release, ".")
	number := func(i int) any {
		n := int64(0)
		_, _ = fmt.Sscan(v[i], &n)
		return n
	}
	d := value.DictOf(
		"ansible_playbook_python", playbookPython(p),
		"ansible_config_file", p.Config.Get("CONFIG_FILE"),
		"ansible_version", value.DictOf("string", release, "full", release, "major", number(0), "minor", number(1), "revision", number(2)),
		"ansible_check_mode", r.Check,
		"ansible_diff_mode", r.Diff || p.Config.Bool("DIFF_ALWAYS"),
		"ansible_forks", int64(cmp.Or(r.Forks, p.Config.Int("DEFAULT_FORKS"))),
		"ansible_inventory_sources", value.Strings(p.Inventory.Sources...),
		"ansible_skip_tags", value.Strings(skip...),
		"ansible_run_tags", value.Strings(tags...),
		"ansible_verbosity", int64(p.Display.Verbosity),
	)
	if r.Limit != "" {
		d.Set("ansible_limit", p.RequestedLimit(r.Limit))
	}
	return d
}
