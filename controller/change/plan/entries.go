package plan

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"volant/controller/events"
	"volant/controller/lang/playbook"
	"volant/internal/py/value"
)

// Bounds of the texts of an entry.
const (
	maxArguments = 4 << 10
	maxDiff      = 64 << 10
	maxLabel     = 200
)

// entryKey is an Entry without its hosts.
type entryKey struct {
	class                              Class
	task                               Task
	delegate, item, args, diff, reason string
	readsOnly                          bool
}

// describe returns the Task of an item.
func (c *Collector) describe(it *Item) Task {
	t := Task{ID: it.ID, Name: it.Shown.Name, Module: cmp.Or(it.Module, it.Task.Resolved, it.Task.ActionName()), Handler: it.Task.Handler}
	if it.Play.Values != nil {
		t.Play = it.Play.Values.Name
	}
	if pos := it.Task.Pos; pos.File != "" {
		t.Path = fmt.Sprintf("%s:%d", strings.TrimPrefix(it.Project.Name(pos.File), installed), pos.Line)
	}
	return t
}

// list adds the entry and the binding of an item.
func (c *Collector) list(it *Item, t *Trial, f finding, readsOnly bool) {
	e := entryKey{class: f.class, task: c.describe(it), reason: f.reason, readsOnly: readsOnly}
	b := Binding{Task: it.ID, Class: f.class, Module: cmp.Or(it.Module, it.Task.Resolved), ReadsOnly: readsOnly}
	if f.class != ClassAtApply {
		hidden := c.show(&e, it, t)
		b.Args = c.digest(it.Host, it.Arguments(), hidden)
		if f.class == ClassChange {
			effect := it.Effect(it.Outcome.Value)
			hidden = hidden || slices.ContainsFunc(it.texts, func(text []byte) bool { return c.holdsSecret(it.Host, text) })
			b.Content, b.Effect = c.key.Digest(it.Content(), hidden && len(it.files) > 0), c.digest(it.Host, effect, hidden)
		}
	}
	if f.class != ClassChange {
		c.files.addUnread(it, c.sources.Project)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	h := c.host(it.Host)
	if _, known := c.order[it.ID]; !known {
		c.order[it.ID] = len(c.order)
	}
	c.bind(h, b)
	if !f.unlisted {
		c.enter(h, e)
	}
	if it.Task.Include != playbook.NotInclude && len(it.Play.Handlers) > 0 {
		id := it.Project.HandlersID(it.Play)
		c.order[id] = cmp.Or(c.order[id], len(c.order))
		c.bind(h, Binding{Task: id, Class: ClassAtApply})
		c.enter(h, entryKey{
			class: ClassAtApply, task: Task{ID: id, Play: e.task.Play, Name: "Handlers that included tasks notify", Handler: true},
			reason: "The included tasks are not known.",
		})
	}
}

func (c *Collector) bind(h *host, b Binding) {
	if c.bindings[b] == nil {
		c.bindings[b] = map[*host]int{}
	}
	c.bindings[b][h]++
}

func (c *Collector) enter(h *host, e entryKey) {
	found := c.entries[e]
	if found == nil {
		found = &entryHosts{order: len(c.entries), hosts: map[*host]bool{}}
		c.entries[e] = found
	}
	found.hosts[h] = true
}

// show fills in the texts of an entry by the rules of records. It reports whether the item has text
// that must not be shown.
func (c *Collector) show(e *entryKey, it *Item, t *Trial) (hidden bool) {
	e.delegate = it.Delegate
	if t.NoLog {
		e.reason = "The details are hidden by no_log."
		return true
	}
	shown := c.secrets.Show(it.Host, it.Outcome, t.Label)
	e.diff = shortened(strings.ReplaceAll(withoutTmp(shown.Diff), it.Project.Dir+"/", ""), maxDiff)
	if e.diff == "" || e.class != ClassChange {
		e.args = shortened(shown.Args, maxArguments)
	}
	switch {
	case shown.Private:
		e.reason = "The content is hidden because the file is not known to be readable by everyone."
	case e.diff == "" && len(it.Effect(it.Outcome.Value)) > 0:
		e.reason = "The differences are in secrets."
	default:
		e.item = shortened(shown.Label, maxLabel)
	}
	return shown.Private
}

func (c *Collector) holdsSecret(host string, text []byte) bool {
	if c.key.secret { // then it makes no difference
		return false
	}
	s := string(text)
	return c.secrets.For(host).Hide(s) != s || mayAssignSecret(s)
}

func (c *Collector) digest(host string, text []byte, hidden bool) string {
	return c.key.Digest(text, len(text) > 0 && (hidden || c.holdsSecret(host, text)))
}

// hostName stands for the name of each host in an entry that they share.
const hostName = "{{ inventory_hostname }}"

// generic returns the entry with hostName in place of a host's name.
func (e entryKey) generic(host string) entryKey {
	for _, text := range []*string{&e.delegate, &e.item, &e.args, &e.diff} {
		*text = replaceWord(*text, host, hostName)
	}
	return e
}

// replaceWord replaces old where it is not part of a longer word or number.
func replaceWord(text, old, replacement string) string {
	inWord := func(i int) bool {
		return i >= 0 && i < len(text) && (text[i] >= '0' && text[i] <= '9' || text[i]|0x20 >= 'a' && text[i]|0x20 <= 'z')
	}
	var out strings.Builder
	done := 0
	for from := 0; old != ""; {
		i := strings.Index(text[from:], old)
		if i < 0 {
			break
		}
		start := from + i
		if from = start + len(old); !inWord(start-1) && !inWord(from) {
			out.WriteString(text[done:start] + replacement)
			done = from
		}
	}
	return out.String() + text[done:]
}

// report returns the entries in the order of their tasks. Those of single hosts that differ only by
// the host's name are joined.
func (c *Collector) report(names []string) []Entry {
	type group struct {
		entryKey
		order int
		hosts []int
	}
	groups := map[entryKey]*group{}
	for e, found := range c.entries {
		var places []int
		for h := range found.hosts {
			if h.failure == nil {
				places = append(places, h.place)
			}
		}
		key := e
		switch len(places) {
		case 0:
			continue
		case 1:
			key = e.generic(names[places[0]])
		}
		if g := groups[key]; g != nil {
			g.entryKey, g.order, g.hosts = key, min(g.order, found.order), append(g.hosts, places...)
		} else {
			groups[key] = &group{e, found.order, places}
		}
	}
	sorted := make([]*group, 0, len(groups))
	for _, g := range groups {
		slices.Sort(g.hosts)
		sorted = append(sorted, g)
	}
	slices.SortFunc(sorted, func(a, b *group) int {
		return cmp.Or(c.order[a.task.ID]-c.order[b.task.ID], a.hosts[0]-b.hosts[0], a.order-b.order)
	})
	entries := make([]Entry, len(sorted))
	for i, g := range sorted {
		hide := c.secrets.Hide // it knows more secrets by now
		entries[i] = Entry{
			Class: g.class, Task: c.hideTask(g.task), Delegate: hide(g.delegate), Item: hide(g.item), Args: hide(g.args), Diff: hide(g.diff),
			Reason: g.reason, ReadsOnly: g.readsOnly,
		}
		for _, place := range slices.Compact(g.hosts) {
			entries[i].Hosts = append(entries[i].Hosts, names[place])
		}
	}
	return entries
}

func (c *Collector) hideTask(t Task) Task {
	t.Name, t.Play = c.secrets.Hide(t.Name), c.secrets.Hide(t.Play)
	return t
}

// failure describes a result that may end the run of a host.
func (c *Collector) failure(r events.Result) *Failure {
	f := &Failure{Unreachable: r.Status == events.Unreachable, Task: Task{Name: r.Task.Name, Module: r.Task.Action}}
	if t, ok := r.Task.Source.(*playbook.Task); ok {
		f.Task = c.describe(&Item{Identity: c.sources.Project.Identify(c.play, t), Project: c.sources.Project, Play: c.play, Task: t, Shown: r.Task})
	}
	result := r.Value
	if items, ok := result.Lookup("results").(*value.List); ok {
		for _, item := range items.Items {
			if d, ok := item.(*value.Dict); ok && (d.Bool("failed") || d.Bool("unreachable")) {
				result = d
				break
			}
		}
	}
	f.Message = "The details are hidden by no_log."
	if !r.Task.NoLog && !r.Value.Bool("_ansible_no_log") {
		text := value.Str(cmp.Or(result.Lookup("msg"), result.Lookup("reason"), "The task failed."))
		f.Message = shortened(c.secrets.For(r.Host).Hide(text), maxArguments)
	}
	return f
}
