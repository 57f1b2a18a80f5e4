package vars

import (
	"iter"
	"slices"
	"strings"

	"volant/controller/project/lang/template"
	"volant/controller/project/reads"
	"volant/internal/py/value"
)

// The magic variables, in ansible-core's order. The variables of the run lie between the two lists.
var (
	playMagicNames = []string{
		"playbook_dir", "ansible_playbook_python", "ansible_config_file",
		"ansible_role_names", "ansible_play_role_names", "ansible_dependent_role_names", "role_names",
		"ansible_play_name", "role_name", "role_path", "role_uuid", "ansible_collection_name", "ansible_role_name",
		"groups", "ansible_play_hosts_all", "ansible_play_hosts", "ansible_play_batch", "play_hosts",
	}
	taskMagicNames = []string{"hostvars", "environment", "vars", "ansible_current_hosts", "ansible_failed_hosts"}
)

var _ template.NameSearcher = (*Context)(nil)

// Names implements template.Vars.
func (c *Context) Names() iter.Seq[string] {
	c.reader.Add(reads.Variable, reads.Everything)
	return slices.Values(c.names("", nil, c.has))
}

// PeekNames is Names for messages: it does not count as a read of all variables.
func (c *Context) PeekNames() []string { return c.names("", nil, c.has) }

// SearchNames implements template.NameSearcher.
func (c *Context) SearchNames(prefix string, match func(name string) bool) []string {
	c.reader.Add(reads.Variable, reads.Everything)
	found := c.names(prefix, match, func(name string) bool { return name == "hostvars" || (name == "vars" && c.play != nil) || c.has(name) })
	for _, name := range c.FallbackNames {
		if strings.HasPrefix(name, prefix) && match(name) && !slices.Contains(found, name) {
			if _, _, ok := c.Lookup(name); ok {
				found = append(found, name)
			}
		}
	}
	return found
}

// Except gives the variables in the order of Names. Those in skip are not even looked up.
func (c *Context) Except(skip map[string]bool) iter.Seq2[string, any] {
	return func(yield func(string, any) bool) {
		for _, name := range c.names("", func(name string) bool { return !skip[name] }, c.has) {
			if v, _, ok := c.Lookup(name); ok && !yield(name, v) {
				return
			}
		}
	}
}

// Has reports whether Names has the name.
func (c *Context) Has(name string) bool {
	ok := c.has(name)
	c.noteLookup(name, ok)
	return ok
}

func (c *Context) has(name string) bool {
	if slices.ContainsFunc(c.overlay, func(o overlay) bool { return o.name == name && !o.gone }) {
		return true
	}
	_, _, ok := c.below(name)
	return ok
}

// names lists the variables that start with prefix and that match accepts, unless it is nil. Each has
// the place of its lowest layer. No value is looked up; hasMagic says which magic variables exist.
func (c *Context) names(prefix string, match, hasMagic func(name string) bool) []string {
	var out []string
	seen := map[string]bool{}
	add := func(name string, exists func(string) bool) {
		if !seen[name] && (match == nil || match(name)) && (exists == nil || exists(name)) {
			seen[name], out = true, append(out, name)
		}
	}
	list := func(exists func(string) bool, names ...string) {
		for _, name := range names {
			if strings.HasPrefix(name, prefix) {
				add(name, exists)
			}
		}
	}
	layers := func(exists func(string) bool, fromTop ...*value.Dict) {
		for _, d := range slices.Backward(fromTop) {
			for i := range d.Len() {
				key, _ := d.At(i)
				if name, ok := value.Text(key); ok && strings.HasPrefix(name, prefix) {
					add(name, exists)
				}
			}
		}
	}
	layers(nil, c.store.opt.Job)
	layers(nil, c.step.below...)
	layers(nil, c.layer.dicts[c.layer.hostFiles:]...)
	if c.host != "" {
		list(nil, hostMagicNames...)
		layers(nil, c.layer.dicts[:c.layer.hostFiles]...)
		list(nil, "ansible_facts")
	}
	layers(nil, c.facts.top)
	if c.play != nil {
		layers(nil, c.play.vars)
		layers(nil, c.files...)
		layers(nil, c.step.roles...)
	}
	layers(func(name string) bool { return !hidden(name) }, c.step.task...)
	if c.state != nil {
		list(nil, c.state.included.list()...)
		list(nil, c.state.set.list()...)
	}
	layers(nil, c.step.params...)
	layers(nil, c.store.extra)
	list(hasMagic, playMagicNames...)
	layers(nil, c.store.opt.Run)
	list(hasMagic, taskMagicNames...)
	for _, o := range c.overlay {
		if !o.gone {
			list(nil, o.name)
		}
	}
	return out
}
