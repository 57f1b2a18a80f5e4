package config

import (
	"slices"
	"strings"
)

// Refusal is a setting with whose value a playbook would have another result than in ansible-core,
// and no error would show that.
type Refusal struct{ Setting, Why string }

// Refusals returns the unsupported settings for which a warning is not enough.
func (c *Config) Refusals() (out []Refusal) {
	refuse := func(name string, differs bool) {
		if why := c.whyIgnored(name); differs && why != "" {
			out = append(out, Refusal{name, why})
		}
	}
	// Jinja2's own extensions only add statements and functions, whose use fails the template.
	// Any other extension may rewrite every template.
	isForeign := func(name string) bool { return name != "" && !strings.HasPrefix(name, "jinja2.ext.") }

	refuse("COLLECTIONS_ON_ANSIBLE_VERSION_MISMATCH", c.String("COLLECTIONS_ON_ANSIBLE_VERSION_MISMATCH") == "error")
	refuse("DEFAULT_ALLOW_UNSAFE_LOOKUPS", c.Bool("DEFAULT_ALLOW_UNSAFE_LOOKUPS"))
	refuse("DEFAULT_JINJA2_EXTENSIONS", slices.ContainsFunc(c.Strings("DEFAULT_JINJA2_EXTENSIONS"), isForeign))
	refuse("OLD_PLUGIN_CACHE_CLEARING", c.Bool("OLD_PLUGIN_CACHE_CLEARING"))
	return out
}
