package importer

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"volant/controller/server/setup/jobs"
	"volant/internal/lazyregexp"
)

// Any variable may hold a password, whatever its name. This file lists the values that cannot be
// one, or that the user has declared public. Only those are written in plain text.

var (
	// connectionNames are the variables that say where and as whom to connect.
	connectionNames = lazyregexp.New(`^(ansible_(ssh_)?(host|port|user|private_key_file)|` +
		`ansible_(connection|python_interpreter|become|become_user|become_method|network_os|shell_type)|remote_tower_(id|enabled))$`)
	// addressOrName matches a host, a user, a path, or a URL without a login and a query.
	addressOrName = lazyregexp.New(`^([\w .~/:\[\]-]*|[\w .@\\-]*)$`)
	// smallValue matches the text of a boolean, and of a number that is too short for a PIN.
	smallValue = lazyregexp.New(`^(?i:true|false|yes|no|-?[\d.]{1,3})?$`)
	port       = lazyregexp.New(`(^|_)port=\d{1,5}$`)
	// expression matches a part of a template that has names, but no text or long number.
	expression = lazyregexp.New(`\{\{(?:[A-Za-z_]\w*\b|\d{1,3}\b|[\s.|()\[\],=+*/~<>!-]|lookup\('env', '\w+'\))*\}\}`)
)

// isPublic reports whether the user has declared a variable not to be a secret.
func (c *conversion) isPublic(name string) bool {
	return slices.ContainsFunc(c.public, func(pattern string) bool {
		matches, _ := path.Match(pattern, strings.ReplaceAll(name, "/", "_")) // Convert has checked the pattern
		return matches
	})
}

// isPlain reports whether the value of a variable may be written as it is.
func (c *conversion) isPlain(name string, v any) bool {
	return c.isPublic(name) || everyScalar(name, v, isHarmless)
}

// everyScalar reports whether all scalars of a value pass a test, which gets the nearest key.
func everyScalar(name string, v any, test func(name string, v any) bool) bool {
	switch v := v.(type) {
	case []any:
		return !slices.ContainsFunc(v, func(e any) bool { return !everyScalar(name, e, test) })
	case map[string]any:
		for key, e := range v {
			if !everyScalar(key, e, test) {
				return false
			}
		}
		return true
	}
	return test(name, v)
}

// isHarmless reports whether a scalar cannot be a password.
func isHarmless(name string, v any) bool {
	if v == nil {
		return true
	}
	text := fmt.Sprint(v)
	isConnection := connectionNames.MatchString(name) && addressOrName.MatchString(text)
	hasOnlyNames := isTemplate(text) && strings.TrimSpace(expression.Regexp().ReplaceAllString(text, "")) == ""
	return smallValue.MatchString(text) || port.MatchString(name+"="+text) || isConnection || hasOnlyNames
}

func isTemplate(text string) bool {
	return strings.Contains(text, "{{") || strings.Contains(text, "{%") || strings.Contains(text, "{#")
}

// isPlainAnswer is isPlain for a value of a prompt. Its choices are written anyway.
func (c *conversion) isPlainAnswer(name string, p jobs.Prompt, v any) bool {
	isChoice := func(_ string, v any) bool { return slices.Contains(p.Choices, fmt.Sprint(v)) }
	return c.isPlain(name, v) || everyScalar(name, v, isChoice)
}

// isPlainInventory reports whether the groups of a YAML inventory have only plain variables.
func (c *conversion) isPlainInventory(groups any) bool {
	return everyEntry(groups, func(_ string, group any) bool {
		return everyEntry(group, func(key string, v any) bool {
			switch key {
			case "vars":
				return everyEntry(v, c.isPlain)
			case "hosts":
				return everyEntry(v, func(_ string, vars any) bool { return everyEntry(vars, c.isPlain) })
			case "children":
				return c.isPlainInventory(v)
			}
			return c.isPlain(key, v)
		})
	})
}

// isPlainSource reports whether the settings of an inventory plugin have only plain values.
func (c *conversion) isPlainSource(settings map[string]any) bool {
	return everyEntry(settings, func(name string, v any) bool {
		return slices.Contains([]string{"plugin", "regions", "zones", "projects"}, name) || c.isPlain(name, v)
	})
}

// everyEntry reports whether v is null, or a mapping whose entries all pass a test.
func everyEntry(v any, test func(key string, v any) bool) bool {
	entries, isMapping := v.(map[string]any)
	for key, e := range entries {
		if !test(key, e) {
			return false
		}
	}
	return isMapping || v == nil
}
