package reach

import (
	"context"
	"slices"
	"sync"

	"volant/controller/project/config"
	"volant/internal/py/value"
)

// ConnectionPlugins finds the connection plugins in Python that ansible-core would load.
type ConnectionPlugins interface {
	// Replaces reports whether the project has its own plugin of that name.
	Replaces(name string) bool
	// Options returns the options that the plugin of a collection documents, by its full name. ok
	// is false if it is not installed.
	Options(name string) (options []config.Setting, ok bool)
}

// installedPlugin says how the installed release of a plugin differs from what is implemented here.
type installedPlugin struct {
	exists bool
	// variables are those that only one of the two reads.
	variables []string
	// configured is set if the environment or the configuration file has such a source.
	configured bool
}

// installed returns what is known of the plugin that a pipePlugin stands in for.
func (s *Settings) installed(short string) *installedPlugin {
	if find, ok := s.plugins.Load(short); ok {
		return find.(func() *installedPlugin)()
	}
	find, _ := s.plugins.LoadOrStore(short, sync.OnceValue(func() *installedPlugin { return s.findPlugin(short) }))
	return find.(func() *installedPlugin)()
}

func (s *Settings) findPlugin(short string) *installedPlugin {
	p := new(installedPlugin)
	collection := pipePlugins[short].collection
	if s.ConnectionPlugins == nil || s.CoreVersion == "" || collection == "" {
		return p
	}
	var theirs []config.Setting
	if theirs, p.exists = s.ConnectionPlugins.Options(collection + "." + short); len(theirs) == 0 {
		return p
	}
	a, b := allSources(config.ConnectionOptions(short)), allSources(theirs)
	p.variables = slices.DeleteFunc(inOnlyOne(a.Vars, b.Vars), func(name string) bool { return name == "inventory_hostname" })
	if s.Config != nil {
		v, err := s.Config.Value(config.Setting{Env: inOnlyOne(a.Env, b.Env), Ini: inOnlyOne(a.Ini, b.Ini)})
		p.configured = err != nil || !v.IsDefault()
	}
	return p
}

// allSources returns a setting that has the sources of all options.
func allSources(options []config.Setting) (all config.Setting) {
	for _, o := range options {
		all.Vars = append(all.Vars, o.Vars...)
		all.Env = append(all.Env, o.Env...)
		all.Ini = append(all.Ini, o.Ini...)
	}
	return all
}

func inOnlyOne[T comparable](a, b []T) []T {
	inBoth := func(v T) bool { return slices.Contains(a, v) && slices.Contains(b, v) }
	return slices.DeleteFunc(slices.Concat(a, b), inBoth)
}

// needsPlugin reports whether only the plugin in Python connects as the user has asked. An option
// of another release of it, if dropped, could send tasks to the wrong container or user.
func (h *Host) needsPlugin(ctx context.Context, connection string) bool {
	short := builtin(connection)
	if pipePlugins[short].collection == "" || h.set.ConnectionPlugins == nil {
		return false
	}
	if h.set.ConnectionPlugins.Replaces(connection) {
		return true
	}
	plugin := h.set.installed(short)
	if !plugin.exists {
		return false
	}
	isSet := func(name string) bool {
		v, _, _ := h.vars.Own(name)
		return v != nil || (name == "ansible_user" && h.keywords.RemoteUser != "")
	}
	if plugin.configured || slices.ContainsFunc(plugin.variables, isSet) {
		return true
	}
	if short != "kubectl" {
		return false
	}
	// Releases of the plugin disagree on what a true value, or the string "false", means.
	validate, _ := h.option(ctx, "connection", short, "validate_certs", nil)
	return validate != nil && value.Truth(validate)
}
