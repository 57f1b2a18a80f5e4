package configcmd

import (
	"strings"

	"volant/controller/project/config"
	"volant/controller/project/lang/yaml"
	"volant/internal/py/pyjson"
	"volant/internal/py/value"
)

// list is the output of config list without ansible-core: the settings that Volant knows, in the
// form of ansible-config and without descriptions.
func (r configReport) list(format string) (string, error) {
	all := value.NewDict(0)
	if r.base() {
		all = describeAll(r.settings())
		servers := value.NewDict(0)
		for _, server := range r.servers() {
			servers.Set(server, describeAll(serverSettings(server, r.c)))
		}
		all.Set("GALAXY_SERVERS", servers)
	}
	byKind := value.NewDict(0)
	for _, kind := range r.kinds() {
		plugins := value.NewDict(0)
		for _, p := range r.plugins[kind] {
			plugins.Set(p.name, describeAll(config.PluginOptions(kind, p.name)))
		}
		if r.kind == "all" {
			kind = strings.ToUpper(kind)
		}
		byKind.Set(kind, plugins)
	}
	if byKind.Len() > 0 {
		all.Set("PLUGINS", byKind)
	}
	if format == "json" {
		return pyjson.Indented(all, pyjson.Style{ASCII: true}), nil
	}
	return yaml.Dump(all, dumpStyle())
}

func describeAll(settings []config.Setting) *value.Dict {
	out := value.NewDict(len(settings))
	for _, s := range settings {
		out.Set(s.Name, describe(s))
	}
	return out
}

// describe is a setting as `volant config list` shows it.
func describe(s config.Setting) *value.Dict {
	d := value.NewDict(6)
	d.Set("name", s.Name)
	if s.Type != config.Any {
		d.Set("type", string(s.Type))
	}
	switch v := s.Default.(type) {
	case []string:
		d.Set("default", value.Strings(v...))
	case [][2]string:
		m := value.NewDict(len(v))
		for _, kv := range v {
			m.Set(kv[0], kv[1])
		}
		d.Set("default", m)
	default:
		d.Set("default", v)
	}
	if len(s.Choices) > 0 {
		d.Set("choices", value.Strings(s.Choices...))
	}
	names := func(list []string) *value.List {
		l := &value.List{}
		for _, n := range list {
			l.Items = append(l.Items, value.DictOf("name", n))
		}
		return l
	}
	if len(s.Env) > 0 {
		d.Set("env", names(s.Env))
	}
	if len(s.Vars) > 0 {
		d.Set("vars", names(s.Vars))
	}
	if len(s.Ini) > 0 {
		l := &value.List{}
		for _, e := range s.Ini {
			l.Items = append(l.Items, value.DictOf("key", e.Key, "section", e.Section))
		}
		d.Set("ini", l)
	}
	return d
}
