package config

import (
	"fmt"
	"strings"

	"volant/controller/project/usererr"
)

// Deprecations are those of the settings that are set.
func (c *Config) Deprecations() []usererr.Deprecation {
	var out []usererr.Deprecation
	for _, s := range Settings() {
		out = append(out, c.deprecations(&s, c.values[s.Name])...)
	}
	return out
}

// DeprecationsOf returns the deprecations that apply when the named setting has the value v.
func (c *Config) DeprecationsOf(name string, v Value) []usererr.Deprecation {
	s := index()[name]
	return c.deprecations(&s, v)
}

// deprecations lists the deprecated sources that set s, and then s itself. As in ansible-core, a source
// counts when another of its kind overrides it, but not when the value comes from another kind.
func (c *Config) deprecations(s *Setting, v Value) []usererr.Deprecation {
	if v.IsDefault() {
		return nil
	}
	var out []usererr.Deprecation
	add := func(name string, gone *Removal) {
		if gone != nil {
			out = append(out, usererr.Deprecation{Version: gone.Version, Error: usererr.Error{Msg: fmt.Sprintf(
				"%s option. Reason: %s\nAlternatives: %s", name, gone.Why, gone.Alternatives)}})
		}
	}
	switch kind, from, _ := strings.Cut(v.Origin, ": "); {
	case kind == "var":
		add(from, s.DeprecatedSources[from])
	case kind == "env":
		for _, name := range s.Env {
			if _, set := c.src.Getenv(name); set {
				add(name, s.DeprecatedSources[name])
			}
		}
	case v.Origin == c.File:
		for _, e := range s.Ini {
			if _, set := c.ini.get(e.Section, e.Key); set {
				name := "[" + e.Section + "]" + e.Key
				add(name, s.DeprecatedSources[name])
			}
		}
	}
	add(s.Name, c.removal(s))
	return out
}
