package compile

import (
	"maps"
	"slices"
	"strings"

	"volant/controller/project/lang/playbook"
	"volant/controller/project/usererr"
	"volant/internal/py/value"
	"volant/internal/suggest"
)

var _ playbook.ActionSuggester = (*Catalog)(nil)

// SuggestAction implements playbook.ActionSuggester.
func (c *Catalog) SuggestAction(name string, collections []string) usererr.Suggestion {
	if c.Union == nil || !validName(name) {
		return usererr.Suggestion{}
	}
	if r := c.lookUp(name, collections); r.missing != "" && r.missing != name {
		return usererr.Suggestion{} // routing knows the name, and its collection is missing
	}
	s := usererr.Suggest(name, c.Union.Candidates(name, c.Scope(collections)))
	// A long name of a collection must not make different modules look similar.
	similar := suggest.Closest(lastPart(name), []string{lastPart(s.Meant)}) != ""
	if !similar || !c.lookUp(s.Meant, collections).ok {
		return usererr.Suggestion{}
	}
	return s
}

// IsInstalled implements playbook.ActionSuggester.
func (c *Catalog) IsInstalled(name string, collections []string) bool {
	return c.Union != nil && c.lookUp(name, collections).ok
}

func lastPart(name string) string { return name[strings.LastIndexByte(name, '.')+1:] }

// SuggestTags returns a suggestion for each wanted tag that no task of the plays has, and that is
// similar to one that a task has. complete is false if the plays may have more tags in a run.
func SuggestTags(l *playbook.Loader, plays []*playbook.Play, wanted []string) (found []usererr.Suggestion, complete bool) {
	tags := &tagCollector{known: map[string]bool{}, complete: true}
	for _, special := range []string{"all", "always", "never", "tagged", "untagged"} {
		tags.known[special] = true
	}
	for _, play := range plays {
		tags.play(play)
	}
	if len(tags.missing(wanted)) == 0 { // the usual case needs no dynamic include to be loaded
		return nil, true
	}
	everything := Options{Tags: []string{"all", "never"}}
	Check(l, plays, everything, tags, func(*playbook.Play) bool { return true })
	known := slices.Collect(maps.Keys(tags.known))
	missing := tags.missing(wanted)
	for _, tag := range missing[:min(len(missing), maxSuggestedTags)] {
		if s := usererr.Suggest(tag, known); s.Meant != "" {
			found = append(found, s)
		}
	}
	return found, tags.complete
}

// maxSuggestedTags bounds the tags for which similar ones are searched.
const maxSuggestedTags = 20

// tagCollector collects the tags of plays. As a Support, it accepts all plugins.
type tagCollector struct {
	known    map[string]bool
	complete bool
}

var _ Watcher = (*tagCollector)(nil)

func (c *tagCollector) missing(wanted []string) []string {
	return slices.DeleteFunc(slices.Clone(wanted), func(tag string) bool { return c.known[tag] })
}

func (c *tagCollector) add(kw playbook.Keywords) {
	for _, tag := range kw.List(playbook.Tags) {
		if playbook.MaybeTemplate(tag) {
			c.complete = false
		} else {
			c.known[value.Str(tag)] = true
		}
	}
}

func (c *tagCollector) play(p *playbook.Play) {
	c.add(p.Keywords)
	c.blocks(slices.Concat(p.PreTasks, p.Tasks, p.PostTasks, p.Handlers))
	for _, listed := range p.Roles {
		for _, role := range append(listed.AllDependencies(), listed) {
			c.add(role.Keywords)
			c.blocks(role.Blocks)
		}
	}
}

func (c *tagCollector) blocks(blocks []*playbook.Block) {
	for _, b := range blocks {
		c.add(b.Keywords)
		for _, node := range slices.Concat(b.Block, b.Rescue, b.Always) {
			switch node := node.(type) {
			case *playbook.Block:
				c.blocks([]*playbook.Block{node})
			case *playbook.Task:
				c.add(playbook.Effective(node))
			}
		}
	}
}

// Action implements Support.
func (*tagCollector) Action(string, []string) string { return "" }

// Plugin implements Support.
func (*tagCollector) Plugin(string, string, []string) (string, bool) { return "", true }

// Step implements Watcher.
func (c *tagCollector) Step(_ *playbook.Task, kw playbook.Keywords) { c.add(kw) }

// Unloadable implements Watcher.
func (c *tagCollector) Unloadable(*playbook.Task, error) { c.complete = false }

// Unfollowed implements Watcher.
func (c *tagCollector) Unfollowed(*playbook.Task) { c.complete = false }
