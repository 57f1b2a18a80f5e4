package playbook

import (
	"maps"
	"os"
	"slices"
	"strings"

	"volant/controller/project/usererr"
)

// loopKeywords are the with_ forms of ansible-core's lookups that are meant for loops.
var loopKeywords = []string{
	"with_dict", "with_fileglob", "with_file", "with_first_found", "with_indexed_items",
	"with_inventory_hostnames", "with_items", "with_lines", "with_list", "with_nested",
	"with_random_choice", "with_sequence", "with_subelements", "with_together",
}

// suggest suggests a keyword of the class for a key that is not one.
func (c *class) suggest(key string) usererr.Suggestion {
	known := slices.Collect(maps.Keys(c.keywords))
	if c.keywords["action"] != NoKeyword {
		known = append(known, loopKeywords...)
	}
	if key == "taks" && c == playClass { // it is as similar to tags
		return usererr.Suggestion{Unknown: key, Meant: "tasks"}
	}
	return usererr.Suggest(key, known)
}

// SuggestRoleKeyword suggests a keyword for a parameter of a role.
func SuggestRoleKeyword(key string) usererr.Suggestion { return roleClass.suggest(key) }

// suggestKeyword suggests a keyword of a task or block for the first of keys that is no action and
// is similar to one.
func (l *Loader) suggestKeyword(collections []string, keys ...string) usererr.Suggestion {
	known := append(slices.Collect(maps.Keys(handlerClass.keywords)), loopKeywords...)
	known = append(known, "local_action", "block", "rescue", "always")
	names, canTell := l.Plugins.(ActionSuggester)
	for _, key := range keys {
		s := usererr.Suggest(key, known)
		if s.Meant != "" && (!canTell || !names.IsInstalled(key, collections)) {
			return s
		}
	}
	return usererr.Suggestion{}
}

// ActionSuggester is a Plugins that can list modules.
type ActionSuggester interface {
	// SuggestAction suggests an installed module or action for a name that does not resolve.
	SuggestAction(name string, collections []string) usererr.Suggestion
	// IsInstalled reports whether a module or action is known to be installed. It never warns.
	IsInstalled(name string, collections []string) bool
}

// SuggestAction suggests a module, or else a keyword, for a key of a task that is neither.
func (l *Loader) SuggestAction(name string, collections []string) usererr.Suggestion {
	if names, ok := l.Plugins.(ActionSuggester); ok {
		if s := names.SuggestAction(name, collections); s.Meant != "" {
			return s
		}
	}
	return l.suggestKeyword(collections, name)
}

// suggestRole suggests a role in one of dirs for a name that none of them has.
func suggestRole(name string, dirs []string) usererr.Suggestion {
	parent := name[:strings.LastIndexByte(name, '/')+1]
	var known []string
	for _, dir := range dirs {
		entries, _ := os.ReadDir(join(dir, parent)) // a directory that cannot be read has no roles
		for _, entry := range entries {
			role := join(dir, parent+entry.Name())
			if exists(join(role, "tasks")) || exists(join(role, "meta")) || exists(join(role, "defaults")) {
				known = append(known, parent+entry.Name())
			}
		}
	}
	return usererr.Suggest(name, known)
}

// withSuggestion returns a copy of err with a suggestion.
func withSuggestion(err error, s usererr.Suggestion) error {
	e, ok := err.(*usererr.Error) //nolint:errorlint // the outermost link only
	if !ok {
		return err
	}
	copied := *e
	return copied.WithSuggestion(s)
}
