package config

import (
	"fmt"
	"slices"
	"strings"

	"volant/controller/project/usererr"
	"volant/internal/py/value"
	"volant/internal/suggest"
)

const (
	ownSection = "volant"
	ownPrefix  = "VOLANT_"
)

// otherVariables are environment variables of Volant that are no settings, but similar to one.
var otherVariables = []string{"VOLANT_AGENT_HOME"}

// FindUnknown returns an error for each key, section or environment variable that is meant for
// Volant and would have no effect, such as a misspelled strict_check. The entries of environ have
// the form NAME=value. No error has a value, which may be secret.
func (c *Config) FindUnknown(environ []string) []*usererr.Error {
	return append(c.unknownKeys(), unknownVariables(environ)...)
}

func (c *Config) unknownKeys() []*usererr.Error {
	var known []string
	for _, s := range settingsVolant {
		for _, entry := range s.Ini {
			known = append(known, entry.Key)
		}
	}
	meant := func(key string) string { return suggest.Closest(strings.TrimPrefix(key, "volant_"), known) }
	var found []*usererr.Error
	for _, section := range c.FileSections() {
		place := func(key string) value.Pos {
			return value.Pos{File: c.File, Line: c.ini.lines[Entry{section.Name, key}], Column: 1}
		}
		switch {
		case section.Name == ownSection:
			for _, key := range section.Keys {
				if !slices.Contains(known, key) {
					found = append(found, &usererr.Error{
						Msg: fmt.Sprintf("The key %.100q under [volant] is unknown.", key), Pos: place(key),
						Suggestion: usererr.Suggestion{Unknown: key, Meant: meant(key)},
					})
				}
			}
		case section.Name == "defaults":
			for _, key := range section.Keys {
				if meant(key) == "agent" && isAgentless(c.ini.values[section.Name][key]) {
					text := fmt.Sprintf("The key %q has no effect under [defaults]. Set agent under [volant].", key)
					found = append(found, &usererr.Error{Msg: text, Pos: place(key)})
				}
			}
		case suggest.Closest(ownSection, []string{strings.ToLower(strings.TrimSpace(section.Name))}) != "":
			// A plugin may have a section with a similar name, but not with Volant's keys.
			if slices.ContainsFunc(section.Keys, func(key string) bool { return meant(key) != "" }) {
				found = append(found, &usererr.Error{
					Msg: fmt.Sprintf("The section %q is unknown.", section.Name), Pos: place(""),
					Suggestion: usererr.Suggestion{Unknown: section.Name, Meant: ownSection},
				})
			}
		}
	}
	return found
}

// unknownVariables returns only variables that are similar to a setting, because Volant and its
// users have others with the same prefix.
func unknownVariables(environ []string) []*usererr.Error {
	var known []string // without the prefix, which would make all of them similar
	for _, s := range settingsVolant {
		for _, name := range s.Env {
			known = append(known, strings.TrimPrefix(name, ownPrefix))
		}
	}
	var found []*usererr.Error
	for _, entry := range environ {
		name, _, _ := strings.Cut(entry, "=")
		rest, own := strings.CutPrefix(name, ownPrefix)
		if !own || slices.Contains(otherVariables, name) {
			continue
		}
		if s := usererr.Suggest(rest, known); s.Meant != "" {
			found = append(found, &usererr.Error{
				Msg:        fmt.Sprintf("The environment variable %q is unknown.", name),
				Suggestion: usererr.Suggestion{Unknown: name, Meant: ownPrefix + s.Meant},
			})
		}
	}
	return found
}

// isAgentless reports whether a value of the setting agent asks for no permanent agent.
func isAgentless(text string) bool {
	mode := suggest.Closest(strings.ToLower(strings.Trim(text, `"' `)), []string{"resident", "transient", "none"})
	return mode == "transient" || mode == "none"
}
