package configcmd

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"volant/controller/cli"
	"volant/controller/project/config"
	"volant/internal/py/pyjson"
	"volant/internal/py/value"
)

// plugin is a plugin that can be configured.
type plugin struct {
	name    string // as it is shown
	options []pluginOption
}

// pluginOption is an option of a plugin as the configuration reads it.
type pluginOption struct {
	config.Setting
	required bool
	other    any // a default that is no text, number or list of texts
}

// loadPlugins returns the plugins that the command line selects, by kind. Their options are those
// that core lists. If core is nil, they are those that Volant implements.
func (r configReport) loadPlugins(ctx context.Context, core *cli.CoreProgram) (map[string][]plugin, error) {
	switch {
	case r.kind == "base":
		return nil, nil
	case r.kind == "all" || len(r.names) == 0:
		return r.findPlugins(ctx, core)
	}
	// Each name is looked up alone, since ansible-config lists a plugin of a collection under the
	// name of its Python module.
	var named []plugin
	for _, name := range r.names {
		short := strings.TrimPrefix(name, "ansible.builtin.")
		found, err := r.findPlugins(ctx, core, short)
		if err != nil {
			return nil, err
		}
		if len(found[r.kind]) == 0 {
			r.warn("Skipping %s as we could not find matching plugin", name)
			continue
		}
		named = append(named, plugin{short, found[r.kind][0].options})
	}
	return map[string][]plugin{r.kind: named}, nil
}

// findPlugins returns the plugins with these names, or all.
func (r configReport) findPlugins(ctx context.Context, core *cli.CoreProgram, names ...string) (map[string][]plugin, error) {
	if core != nil {
		all, err := corePlugins(ctx, core, r.kind, names)
		if err != nil {
			return nil, fmt.Errorf("reading the options of plugins: %w", err)
		}
		return all, nil
	}
	all := map[string][]plugin{}
	for _, kind := range r.kinds() {
		for _, name := range config.PluginNames(kind) {
			if len(names) == 0 || slices.Contains(names, name) {
				all[kind] = append(all[kind], nativePlugin(kind, name))
			}
		}
	}
	return all, nil
}

// fileName returns the name by which ansible-config dump orders a plugin. That of a deprecated one
// starts with an underscore.
func fileName(shown string) string {
	if name, deprecated := strings.CutSuffix(shown, " (DEPRECATED)"); deprecated {
		return "_" + name
	}
	return shown
}

func nativePlugin(kind, name string) plugin {
	p := plugin{name: name}
	for _, s := range config.PluginOptions(kind, name) {
		p.options = append(p.options, pluginOption{Setting: s})
	}
	return p
}

func corePlugins(ctx context.Context, core *cli.CoreProgram, kind string, names []string) (map[string][]plugin, error) {
	// Otherwise the user's settings could make ansible-config write messages in front of the JSON.
	core.Env = append(core.Env, "ANSIBLE_VERBOSITY=0", "ANSIBLE_DEBUG=0")
	text, err := core.Output(ctx, coreArguments("list", kind, names, "--format=json")...)
	if err != nil {
		return nil, err
	}
	decoded, err := pyjson.Decode(text)
	if err != nil {
		return nil, fmt.Errorf("decoding the output of ansible-config: %w", err)
	}
	byKind, ok := mappings(decoded)["PLUGINS"]
	if !ok {
		return nil, errors.New("the output of ansible-config lists no plugins")
	}
	all := map[string][]plugin{}
	for kind, listed := range mappings(byKind) {
		var plugins []plugin
		for name, options := range mappings(listed) {
			plugins = append(plugins, plugin{name, parseOptions(mappings(options))})
		}
		slices.SortFunc(plugins, func(a, b plugin) int {
			return strings.Compare(fileName(a.name), fileName(b.name))
		})
		all[strings.ToLower(kind)] = plugins
	}
	return all, nil
}

// mappings returns those values of a JSON object that are objects.
func mappings(object any) map[string]*value.Dict {
	out := map[string]*value.Dict{}
	if d, ok := object.(*value.Dict); ok {
		for k, v := range d.All() {
			if inner, ok := v.(*value.Dict); ok {
				out[value.Str(k)] = inner
			}
		}
	}
	return out
}

// parseOptions converts the options of a plugin as ansible-config lists them.
func parseOptions(definitions map[string]*value.Dict) []pluginOption {
	var out []pluginOption
	for _, name := range slices.Sorted(maps.Keys(definitions)) {
		d := definitions[name]
		o := pluginOption{Setting: config.Setting{Name: name, Type: typeNamed(d)}, required: d.Bool("required")}
		for _, e := range items(d, "env") {
			o.Env = append(o.Env, e("name"))
		}
		for _, e := range items(d, "ini") {
			o.Ini = append(o.Ini, config.Entry{Section: e("section"), Key: e("key")})
		}
		if l, ok := d.Lookup("choices").(*value.List); ok {
			for _, c := range l.Items {
				o.Choices = append(o.Choices, value.Str(c))
			}
		}
		switch def := d.Lookup("default").(type) {
		case *value.List, *value.Dict:
			o.other = def
		default:
			if t, ok := value.Text(def); ok {
				o.Default = t
			} else {
				o.Default = def
			}
		}
		out = append(out, o)
	}
	return out
}

// items are the places an option can be set in, as functions of their keys.
func items(d *value.Dict, key string) []func(key string) string {
	l, _ := d.Lookup(key).(*value.List)
	if l == nil {
		return nil
	}
	var out []func(string) string
	for _, e := range l.Items {
		if place, ok := e.(*value.Dict); ok {
			out = append(out, func(key string) string { s, _ := place.Str(key); return s })
		}
	}
	return out
}

// typeNamed is the type of an option, by the shorter names, too.
func typeNamed(d *value.Dict) config.Type {
	t, _ := d.Str("type")
	switch t {
	case "str":
		return config.Str
	case "int":
		return config.Int
	case "bool":
		return config.Bool
	case "dictionary":
		return config.Dict
	}
	return config.Type(t)
}
