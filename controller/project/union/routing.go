package union

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"

	"go.yaml.in/yaml/v4"
)

// maxRuntime bounds a meta/runtime.yml; ansible-core's own has 300 KB.
const maxRuntime = 8 << 20

// route is what a collection's routing says of one name.
type route struct {
	Redirect   string  `yaml:"redirect" json:"r,omitempty"`
	Tombstone  *notice `yaml:"tombstone" json:"t,omitempty"`
	Deprecated *notice `yaml:"deprecation" json:"d,omitempty"`
	Action     string  `yaml:"action_plugin" json:"a,omitempty"`
}

// notice is a deprecation or a tombstone.
type notice struct {
	Date    string `yaml:"removal_date" json:"date,omitempty"`
	Version string `yaml:"removal_version" json:"version,omitempty"`
	Text    string `yaml:"warning_text" json:"text,omitempty"`
}

// UnmarshalYAML ignores an entry that is not a mapping. ansible-core reads only the entries that it needs.
func (r *route) UnmarshalYAML(node *yaml.Node) error {
	type fields route
	if node.Kind != yaml.MappingNode {
		return nil
	}
	return decode(node, (*fields)(r))
}

// decode lets the last of duplicate keys win, as ansible-core does. Rejecting them also takes quadratic time.
func decode(node *yaml.Node, v any) error { return node.Load(v, yaml.WithUniqueKeys(false)) }

// routing is the part of a meta/runtime.yml that concerns plugins.
type routing struct {
	Modules     routeTable       `json:"m,omitempty"`
	ModuleUtils routeTable       `json:"u,omitempty"`
	Actions     routeTable       `json:"c,omitempty"`
	Plugins     routeTable       `json:"p,omitempty"` // the other kinds, by kind, a space and name
	Groups      map[string][]any `json:"g,omitempty"`
}

// readRouting parses the file; a missing one gives an empty routing.
func readRouting(path string) (*routing, error) {
	st, err := os.Stat(path)
	if errors.Is(err, fs.ErrNotExist) {
		return new(routing), nil
	}
	if err != nil {
		return nil, fmt.Errorf("reading collection metadata: %w", err)
	}
	if st.Size() > maxRuntime {
		return nil, fmt.Errorf("reading collection metadata: %s has more than %d bytes", path, maxRuntime)
	}
	b, err := os.ReadFile(path)
	if err != nil {
		return nil, fmt.Errorf("reading collection metadata: %w", err)
	}
	var doc struct {
		Routing struct {
			Modules     map[string]*route    `yaml:"modules"`
			ModuleUtils map[string]*route    `yaml:"module_utils"`
			Actions     map[string]*route    `yaml:"action"`
			Others      map[string]yaml.Node `yaml:",inline"`
		} `yaml:"plugin_routing"`
		Groups map[string][]any `yaml:"action_groups"`
	}
	var root yaml.Node
	if err = yaml.Unmarshal(b, &root); err == nil {
		err = decode(&root, &doc)
	}
	if err != nil {
		return nil, fmt.Errorf("reading collection metadata %s: %w", path, err)
	}
	r := &doc.Routing
	return &routing{newRouteTable(r.Modules), newRouteTable(r.ModuleUtils), newRouteTable(r.Actions), redirects(r.Others), doc.Groups}, nil
}

// redirects collects the routes of all kinds of plugin. It skips what is malformed.
func redirects(kinds map[string]yaml.Node) routeTable {
	all := map[string]*route{}
	for kind, node := range kinds {
		var routes map[string]*route
		_ = decode(&node, &routes) // it keeps the entries that are well formed
		for name, r := range routes {
			all[kind+" "+name] = r
		}
	}
	return newRouteTable(all)
}

// Follow returns the name of a plugin after the redirects of ansible-core and of collections: a full name,
// or name itself if nothing redirects it. The error is a *RemovedError.
func (u *Union) Follow(kind, name string) (string, error) {
	for range maxRedirects {
		collection, short := "ansible.builtin", name
		if parts := strings.SplitN(name, ".", 3); len(parts) == 3 {
			collection, short = parts[0]+"."+parts[1], parts[2]
		}
		_, runtime := u.collection(collection)
		var to *route
		if r, err := u.cache.routing(runtime); err == nil { // else loading the plugin reports the error
			to = r.Plugins.get(kind + " " + short)
		}
		if to != nil && to.Tombstone != nil {
			t := to.Tombstone
			return "", &RemovedError{Msg: t.removed(name, kind+" plugin", collection), Version: t.Version, Date: t.Date, Collection: collection}
		}
		if to == nil || strings.Count(to.Redirect, ".") < 2 {
			break
		}
		name = to.Redirect
	}
	return name, nil
}

// Redirect is the full name of a plugin that moved from ansible-core to a collection, or "".
// kind is "filter", "callback" or the like.
func (u *Union) Redirect(kind, name string) string {
	_, runtime := u.collection("ansible.builtin")
	if r, err := u.cache.routing(runtime); err == nil {
		if to := r.Plugins.get(kind + " " + name); to != nil {
			return to.Redirect
		}
	}
	return ""
}

// removed is the text of a tombstone.
func (n *notice) removed(name, kind, collection string) string {
	msg := fmt.Sprintf("The '%s' %s has been removed.", name, kind)
	if text := strings.TrimSpace(n.Text); text != "" {
		msg += " " + text
		if !strings.ContainsRune(".!?", rune(text[len(text)-1])) {
			msg += "."
		}
	}
	msg += " This feature was removed from " + owner(collection)
	switch {
	case n.Date != "":
		msg += " in a release after " + n.Date
	case n.Version != "":
		msg += " version " + n.Version
	}
	return msg + "."
}

// owner is how messages name a collection.
func owner(collection string) string {
	if collection == "ansible.builtin" {
		return "ansible-core"
	}
	return "collection '" + collection + "'"
}
