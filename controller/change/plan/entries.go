package plan

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"volant/controller/project/lang/playbook"
	"volant/controller/report/events"
	"volant/internal/py/value"
)

// entryKey is an Entry without its hosts.
type entryKey struct {
	texts
	class                               Class
	task                                Task
	observed                            Observed
	check                               Check
	delegate, caveat, reason            string
	unknown                             string // names, one on each line
	anyArguments, readsOnly, unexpected bool
	precaution                          bool
	times                               int // only report sets it
}

// describe returns the Task of an item.
func (c *Collector) describe(it *Item) Task {
	t := Task{ID: it.ID, Name: c.taskName(it), Module: cmp.Or(it.Module, it.Task.Resolved, it.Task.ActionName()), Handler: it.Task.Handler}
	if it.Play.Values != nil {
		t.Play = playName(it.Play)
	}
	if pos := it.Task.Pos; pos.File != "" {
		t.Path = fmt.Sprintf("%s:%d", strings.TrimPrefix(it.Project.Name(pos.File), installed), pos.Line)
	}
	return t
}

// entry describes an item with its present terms. hidden says that it has text that must not be shown.
func (c *Collector) entry(it *Item, t *Trial, f finding) (e entryKey, hidden bool) {
	e = entryKey{
		class: f.class, task: c.describe(it), check: CheckNone, delegate: it.Delegate, caveat: f.caveat, reason: f.advice,
		anyArguments: it.terms().anyArguments(), readsOnly: f.readsOnly, unexpected: t.When.False || f.caveat == caveatNotified,
		precaution: f.precaution,
	}
	if f.caveat != "" {
		e.reason = caveatSentence(f.caveat)
	}
	if t.Packages != nil && t.Packages.SkippedRepository && f.caveat != caveatSkipped {
		e.reason = strings.TrimSpace(e.reason + " An unavailable repository was skipped.")
	}
	unknown := it.terms().unknownNames()
	if t.Content.Level > Certain {
		unknown = append(unknown, "content")
	}
	e.unknown = strings.Join(unknown, "\n")
	if t.evaluated(it) {
		e.check, e.observed = CheckUnchanged, observe(it, t)
		if t.Changed {
			e.check = CheckChanged
		}
	}
	e.observed.observeVersions(it, t)
	e.texts, hidden = c.show(it, t, it.Args)
	if !hidden {
		e.reason = strings.TrimSpace(e.reason + " " + c.explanation(it, t, f))
	}
	return e, hidden
}

// caveatSentence returns the beginning of the Reason of an entry with a caveat.
func caveatSentence(caveat string) string { return "It " + caveat + "." }

// expected returns the entry of an item that a loop has now and may lack at apply, or nil.
func (c *Collector) expected(it *Item, t *Trial, f finding) *entryKey {
	differs := t.Known != nil && t.Known.Places != "" && !hasUnknown(it.Args)
	fromLoop := t.Args.Level >= Predicted && slices.Contains(slices.Collect(maps.Values(t.LoopVariables)), t.Args)
	if !t.Started || !differs || !fromLoop || it.Outcome.Status == events.Failed || t.evaluated(it) && !t.Changed || it.Task.Include != playbook.NotInclude {
		return nil
	}
	e, _ := c.entry(it, t, f)
	return &e
}

// forgetResult makes an item look as if check mode had not evaluated it.
func forgetResult(it *Item, t *Trial) {
	it.Outcome = &events.Outcome{Status: events.Skipped, Value: value.NewDict(0), Args: it.Args, Files: it.Outcome.Files}
	t.Mode = NotAtAll
}

// list adds the entries and the binding of an item. It leaves the item with the terms that the plan knows.
func (c *Collector) list(it *Item, t *Trial, f finding) {
	if t.StandbyFor != "" {
		f.caveat = CaveatStandby
	}
	if t.Postponed {
		f.caveat, t.When.False = caveatPostponed, true
	}
	expected := c.expected(it, t, f)
	b := Binding{Task: it.ID, Class: f.class, Module: cmp.Or(it.Module, it.Task.Resolved), ReadsOnly: f.declaredReader}
	b.Unverified, b.Precaution, b.Converged = f.declaredReader && !f.readsOnly, f.precaution, f.converged
	b.StandbyFor = t.StandbyFor
	t.Findings.bind(&b, c.key)
	if known := t.Known; known != nil {
		b.Unknown = known.Places
		if expected != nil || !known.knownSubject() || !known.allow(it.terms()) {
			forgetResult(it, t)
		}
		it.Outcome.Value = known.inDiff(it.Args, it.Outcome.Value)
		it.setTerms(known.Terms)
	}
	e, hidden := c.entry(it, t, f)
	d := c.digester(it, e.texts, hidden)
	if it.Task.Include != playbook.NotInclude {
		e.anyArguments, b.Unknown = true, ""
	} else if it.Args != nil {
		b.Args = d.arguments()
	}
	if t.evaluated(it) && e.unknown == "" && !it.onlyRefreshes() {
		b.Content, b.Effect = d.content(), d.effect()
	}
	b.bindVersions(t.Packages)
	b.bindNames(it)
	if f.class != ClassChange {
		c.files.addUnread(it, c.sources.Project)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	h := c.host(it.Host)
	if _, known := c.order[it.ID]; !known {
		c.order[it.ID] = len(c.order)
	}
	if it.Task.Handler {
		if isAllowed := h.noteHandler(b); isAllowed && t.Postponed {
			return
		}
	}
	c.bind(h, b)
	if !f.unlisted {
		if expected != nil {
			c.enter(h, *expected)
		}
		c.enter(h, e)
	}
	if it.Task.Include != playbook.NotInclude && len(it.Play.Handlers) > 0 {
		id := it.Project.HandlersID(it.Play)
		c.order[id] = cmp.Or(c.order[id], len(c.order))
		c.bind(h, Binding{Task: id, Class: ClassAtApply})
		c.enter(h, entryKey{
			class: ClassAtApply, task: Task{ID: id, Play: e.task.Play, Name: "Handlers that included tasks notify", Handler: true},
			check: CheckNone, caveat: "depends on tasks that are not known", reason: "The included tasks are not known.", anyArguments: true,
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
		found = &entryHosts{order: len(c.entries), hosts: map[*host]int{}}
		c.entries[e] = found
	}
	if e.isCounted() {
		found.hosts[h]++
	} else {
		found.hosts[h] = 1
	}
}

// isCounted reports whether the plan says how often the entry occurs on a host. The items of a loop
// that is known only at apply are not counted, because their number may differ.
func (e entryKey) isCounted() bool {
	return e.class != ClassAtApply || (e.task.Handler && !e.anyArguments)
}

// placesByCount groups the places of the entry's hosts by how often they have it.
func (e *entryHosts) placesByCount() map[int][]int {
	places := map[int][]int{}
	for h, count := range e.hosts {
		if h.failure == nil {
			places[count] = append(places[count], h.place)
		}
	}
	return places
}

// hostName stands for the name of each host in an entry that they share.
const hostName = "{{ inventory_hostname }}"

// generic returns the entry with hostName in place of a host's name.
func (e entryKey) generic(host string) entryKey {
	for _, text := range append(e.all(), &e.delegate, &e.reason) {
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
		for count, places := range found.placesByCount() {
			exact := e
			if count > 1 {
				exact.times = count
			}
			key := exact
			if len(places) == 1 {
				key = exact.generic(names[places[0]])
			}
			if g := groups[key]; g != nil {
				g.entryKey, g.order, g.hosts = key, min(g.order, found.order), append(g.hosts, places...)
			} else {
				groups[key] = &group{exact, found.order, places}
			}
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
		entries[i] = Entry{
			Class: g.class, Task: c.hideTask(g.task), Delegate: c.secrets.Task("", nil).Name(g.delegate), Check: g.check, Observed: g.observed, Reason: g.reason,
			Caveat: g.caveat, Unexpected: g.unexpected, AnyArguments: g.anyArguments, ReadsOnly: g.readsOnly, Precaution: g.precaution,
			Times: g.times,
		}
		if g.unknown != "" {
			entries[i].Unknown = strings.Split(g.unknown, "\n")
		}
		c.fill(&entries[i], g.texts)
		for _, place := range slices.Compact(g.hosts) {
			entries[i].Hosts = append(entries[i].Hosts, names[place])
		}
	}
	return entries
}
