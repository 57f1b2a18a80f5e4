package config

import (
	"fmt"
	"slices"
	"strings"

	"volant/controller/project/compat"
	"volant/controller/project/usererr"
)

// oldSetting is a setting as it was until a switch. It replaces the row of the table that has its
// name, if there is one.
type oldSetting struct {
	Setting
	until compat.Switch
}

var oldSettings = []oldSetting{
	{until: compat.NoGatherSettings, Setting: Setting{
		Name: "DEFAULT_FACT_PATH", Type: Str,
		Env: []string{"ANSIBLE_FACT_PATH"}, Ini: []Entry{{"defaults", "fact_path"}},
	}},
	{until: compat.NoGatherSettings, Setting: Setting{
		Name: "DEFAULT_GATHER_SUBSET", Type: List,
		Env: []string{"ANSIBLE_GATHER_SUBSET"}, Ini: []Entry{{"defaults", "gather_subset"}},
	}},
	{until: compat.NoGatherSettings, Setting: Setting{
		Name: "DEFAULT_GATHER_TIMEOUT", Type: Int,
		Env: []string{"ANSIBLE_GATHER_TIMEOUT"}, Ini: []Entry{{"defaults", "gather_timeout"}},
	}},
	{until: compat.NoPluralCollectionsPaths, Setting: changed("COLLECTIONS_PATHS", func(s *Setting) {
		s.Env = slices.Concat([]string{"ANSIBLE_COLLECTIONS_PATHS"}, s.Env)
		s.Ini = slices.Concat([]Entry{{"defaults", "collections_paths"}}, s.Ini)
	})},
	{until: compat.InventoryReadsIniFiles, Setting: changed("INVENTORY_IGNORE_EXTS", func(s *Setting) {
		extensions, _ := s.Default.([]string)
		s.Default = slices.Insert(slices.Clone(extensions), slices.Index(extensions, ".cfg"), ".ini")
	})},
	{until: compat.ConditionsNeedBoolean, Setting: changed("ALLOW_BROKEN_CONDITIONALS", func(s *Setting) {
		s.Default = true
	})},
}

// ignoredOld are settings that have an effect in ansible-core only until a switch, and never in
// Volant. Until then, setting one gives a warning, which ends with the reason.
var ignoredOld = map[string]struct {
	until compat.Switch
	why   string
}{
	"ACTION_WARNINGS":                {compat.ObsoleteSettingsIgnored, "the warnings of tasks are always shown"},
	"DEFAULT_ALLOW_UNSAFE_LOOKUPS":   {compat.ObsoleteSettingsIgnored, "the results of lookups are never rendered"},
	"DEFAULT_UNDEFINED_VAR_BEHAVIOR": {compat.ObsoleteSettingsIgnored, "an undefined variable is always an error"},
}

// changed returns a copy of a row of the table with a change.
func changed(name string, change func(*Setting)) Setting {
	s := index()[name]
	change(&s)
	return s
}

// Settings returns the rows of the table as the selected version has them, by name.
func (c *Config) Settings() []Setting {
	if c.rows == nil {
		return Settings()
	}
	return c.rows
}

// setting returns one of Settings.
func (c *Config) setting(name string) (Setting, bool) {
	for _, old := range oldSettings {
		if old.Name == name && !c.Behavior.Has(old.until) {
			return old.Setting, true
		}
	}
	s, ok := index()[name]
	return s, ok
}

// settingsOf returns the table of a version, or nil if no old setting applies to it.
func settingsOf(b compat.Behavior) []Setting {
	var rows []Setting
	for _, old := range oldSettings {
		if b.Has(old.until) {
			continue
		}
		if rows == nil {
			rows = slices.Clone(Settings())
		}
		at, found := slices.BinarySearchFunc(rows, old.Name, func(s Setting, name string) int {
			return strings.Compare(s.Name, name)
		})
		if found {
			rows[at] = old.Setting
		} else {
			rows = slices.Insert(rows, at, old.Setting)
		}
	}
	return rows
}

// rereadOld reads the settings again that differ between the selected version and a previous one.
func (c *Config) rereadOld(previous compat.Behavior) {
	for _, old := range oldSettings {
		if previous.Has(old.until) == c.Behavior.Has(old.until) {
			continue
		}
		delete(c.values, old.Name)
		s, exists := c.setting(old.Name)
		if !exists {
			continue
		}
		v, err := c.lookup(s, "")
		if err != nil {
			v = Value{c.fromDefault(s.Default), "default"}
			c.warnings = append(c.warnings, "A setting is ignored: "+usererr.Brief(err))
		}
		c.values[s.Name] = v
	}
}

// OldSettingWarnings names the environment variables and keys that are set, and that only older
// versions than the selected one obey. ansible-core ignores them silently, so runs do too.
func (c *Config) OldSettingWarnings() []string {
	var out []string
	for _, old := range oldSettings {
		_, stillExists := index()[old.Name]
		setOtherwise := stillExists && c.IsSet(old.Name)
		if !c.Behavior.Has(old.until) || setOtherwise {
			continue
		}
		for _, source := range c.sourcesSet(old.Setting) {
			out = append(out, fmt.Sprintf("%s has no effect with `core_behavior = %s`. "+
				"The last version that obeys it is %s. If the project relies on it, "+
				"set `core_behavior` in the [volant] section of ansible.cfg to the project's version.",
				source, c.Behavior, old.until.Before()))
		}
	}
	return out
}

// sourcesSet describes the environment variables and keys of a setting that are set.
func (c *Config) sourcesSet(s Setting) []string {
	var out []string
	for _, name := range s.Env {
		if text, _ := c.src.Getenv(name); text != "" {
			out = append(out, "The environment variable "+name)
		}
	}
	for _, e := range s.Ini {
		if _, set := c.ini.get(e.Section, e.Key); set {
			out = append(out, fmt.Sprintf("The key %s (%s)", e.Key, c.File))
		}
	}
	return out
}

// whyIgnored returns the reason for a warning about a setting that is set, or "".
func (c *Config) whyIgnored(name string) string {
	if old, ok := ignoredOld[name]; ok && !c.Behavior.Has(old.until) {
		return old.why
	}
	return ignored[name]
}
