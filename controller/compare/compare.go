package compare

import (
	"cmp"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"volant/controller/compat"
	"volant/internal/py/value"
)

// Input is what Compare works on.
type Input struct {
	Ansible, Volant *Run
	// Again is a second run of Volant, after that of ansible-playbook. What differs between the two
	// is not compared. It may be nil.
	Again *Run

	Core     string // the version of ansible-playbook
	Modules  string // the version of the ansible-core that Volant takes modules from; "" if there is none
	Behavior compat.Behavior
	Omitted  int // hosts that the sample leaves out
	// Selected says that options select some of the tasks.
	Selected bool
	Dir      string // file names are relative to it
	// Mask removes the known secrets from a text.
	Mask func(string) string
}

// Compare returns the report of the runs.
func Compare(in Input) *Report {
	in.Again = cmp.Or(in.Again, in.Volant)
	c := &comparison{Input: in, hosts: map[string]bool{}, Report: &Report{
		AnsibleCore: in.Core, CoreBehavior: in.Behavior.String(), OmittedHosts: in.Omitted, mask: in.Mask,
		Differences: []Difference{}, NotCompared: []Gap{}, Errors: []string{},
		Plugins: append([]string{}, slices.Sorted(maps.Keys(in.Ansible.plugins))...),
	}}
	in.Volant.markDependents()
	c.compareRuns()
	c.Hosts = len(c.hosts)
	if in.Ansible.Err != nil {
		c.Errors = append(c.Errors, "The run of ansible-playbook ended with an error.")
	}
	if in.Volant.Err != nil || in.Again.Err != nil {
		c.Errors = append(c.Errors, "The run of Volant ended with an error.")
	}
	for _, host := range in.Volant.Stopped {
		c.Errors = append(c.Errors, fmt.Sprintf("The host %s stopped early, for example at a missing file or role. Run volant playbook --check for the cause.", host))
	}
	if len(c.Errors) == 0 && !c.comparedTask() {
		c.Errors = append(c.Errors, "No result could be compared.")
	}
	switch {
	case len(c.Differences) > 0:
		c.Verdict = VerdictDifferent
	case len(c.Errors) > 0:
		c.Verdict = VerdictError
	default:
		c.Verdict = VerdictSame
	}
	return c.Report
}

type comparison struct {
	Input
	*Report
	hosts    map[string]bool
	implicit int // the compared results of tasks that no file has
}

// comparedTask reports whether a task that ran was compared. Fact gathering counts only if the playbook has nothing else.
func (c *comparison) comparedTask() bool {
	if c.Compared > c.Skipped+c.implicit {
		return true
	}
	return c.implicit > 0 && c.implicit == c.Results && !c.Selected
}

// compareRuns visits the records of both runs, for each host in the order in which they ran.
func (c *comparison) compareRuns() {
	// Records that only Volant has come before the next one of their host that both have.
	before, waiting := map[key][]*record{}, map[string][]*record{}
	position := map[key]int{}
	for i, v := range c.Volant.records {
		position[v.key] = i
		if c.Ansible.byKey[v.key] == nil {
			waiting[v.host] = append(waiting[v.host], v)
		} else {
			before[v.key], waiting[v.host] = waiting[v.host], nil
		}
	}
	last := map[string]int{}
	for _, a := range c.Ansible.records {
		for _, v := range before[a.key] {
			c.onlyOne(nil, v)
		}
		v := c.Volant.byKey[a.key]
		if v == nil {
			c.onlyOne(a, nil)
			continue
		}
		c.both(a, v, position[a.key] < last[a.host])
		last[a.host] = position[a.key]
	}
	for _, host := range slices.Sorted(maps.Keys(waiting)) {
		for _, v := range waiting[host] {
			c.onlyOne(nil, v)
		}
	}
}

// onlyOne reports a task that only one engine has run. The other record is nil.
func (c *comparison) onlyOne(a, v *record) {
	present, other := cmp.Or(a, v), c.Volant
	m := mismatch{kind: KindFlow, field: KindFlow, ansible: "reached", volant: "not reached"}
	if a == nil {
		other, m.ansible, m.volant = c.Ansible, m.volant, m.ansible
	}
	at := c.count(present)
	switch {
	case other.Err != nil:
		c.NotCompared = append(c.NotCompared, Gap{at, reasonEnded})
	case c.Again.Err == nil && (c.Again.byKey[present.key] == nil) != (v == nil):
		c.NotCompared = append(c.NotCompared, Gap{at, reasonVaries})
	default:
		c.Compared++
		c.addDifference(at, []mismatch{m}, &view{}, &view{})
	}
}

// both compares a task that both engines have run. early says that Volant has run it before the host's previous one.
func (c *comparison) both(a, v *record, early bool) {
	at := c.count(v)
	ansible, volant := a.view(), v.view()
	again := cmp.Or(c.Again.byKey[v.key], v).view()
	w := &walker{kind: KindFlow}
	if early {
		w.note(KindFlow, "later", "earlier", "earlier")
	}
	if ansible.gap != reasonUnreadable && volant.gap != reasonUnreadable {
		c.compareItems(w, ansible, volant, again)
	}
	gap := cmp.Or(volant.gap, ansible.gap)
	if w.varies {
		gap = cmp.Or(gap, reasonVaries)
	}
	if v.action == "group_by" && c.Omitted > 0 {
		gap = cmp.Or(gap, reasonGroups)
	}
	if gap == reasonUnreachable && ansible.gap == gap {
		c.Errors = append(c.Errors, fmt.Sprintf("The host %s is unreachable.", at.Host))
	}
	switch {
	case len(w.found) > 0:
		c.Compared++
		c.addDifference(at, w.found, ansible, volant)
	case gap != "":
		c.NotCompared = append(c.NotCompared, Gap{at, gap})
	case volant.status == "skipped":
		c.Compared++
		c.Skipped++
	case slices.Contains(implicitActions, v.action):
		c.Compared++
		c.implicit++
	default:
		c.Compared++
	}
}

func (c *comparison) compareItems(w *walker, ansible, volant, again *view) {
	if ansible.aborted {
		w.kind = KindStatus
		w.walk(KindStatus, ansible.status, volant.status, again.status)
		return
	}
	if ansible.loop != volant.loop || len(ansible.items) != len(volant.items) {
		w.kind = KindLoop
		w.note("number of items", ansible.count(), volant.count(), again.count())
		return
	}
	for i, a := range ansible.items {
		v, second := volant.items[i], volant.items[i]
		if len(again.items) == len(volant.items) {
			second = again.items[i]
		}
		if volant.loop {
			w.item = i + 1
		}
		for name, part := range a.All() {
			w.kind = value.Str(name)
			// The modules of another version may return more. A playbook that reads such a key differs later.
			fromModule := w.kind == KindLoop || (w.kind == KindFacts || w.kind == KindResult) && !volant.exact
			w.moreKeys = fromModule && (compat.Predates(c.Core) || !c.sameSeries())
			w.anyInterpreter = compat.Predates(c.Core)
			if v.Has(name) && (w.kind != KindContent || a.Lookup(KindStatus) == v.Lookup(KindStatus) && !sameFiles(part, v.Lookup(name))) {
				w.walk(w.kind, part, v.Lookup(name), entry(second, name))
			}
		}
	}
	if len(w.found) == 0 && !w.varies {
		w.kind, w.item = KindStatus, 0
		w.walk(KindStatus, ansible.status, volant.status, again.status)
	}
}

// sameFiles reports whether two contents have equal checksums. The diff of a directory shows only some of its files.
func sameFiles(a, b any) bool {
	checksum := text(dict(a), "checksum")
	return checksum != "" && checksum == text(dict(b), "checksum")
}

// sortedItems returns the items of a loop as sorted texts.
func (v *view) sortedItems() []string {
	var items []string
	for _, item := range v.items {
		items = append(items, value.Repr(item.Lookup(KindLoop)))
	}
	slices.Sort(items)
	return items
}

// count returns the number of items of a loop.
func (v *view) count() any {
	if !v.loop {
		return int64(0)
	}
	return int64(len(v.items))
}

// count adds a result to the total, and returns its location.
func (c *comparison) count(r *record) Location {
	c.Results++
	c.hosts[r.host] = true
	file := r.file
	if relative, err := filepath.Rel(c.Dir, file); err == nil && filepath.IsLocal(relative) {
		file = relative
	}
	return Location{Host: r.host, Task: c.Mask(r.name), File: file, Line: r.line}
}

// maxFields limits the fields that a difference lists.
const maxFields = 20

func (c *comparison) addDifference(at Location, found []mismatch, ansible, volant *view) {
	if others := slices.DeleteFunc(slices.Clone(found), mismatch.isChecksum); len(others) > 0 {
		found = others
	}
	d := Difference{Location: at, Kind: found[0].kind, MoreFields: max(0, len(found)-maxFields), Cause: c.cause(found[0], ansible, volant)}
	hidden := ansible.hidden || volant.hidden
	if !hidden && ansible.status != volant.status {
		d.message = cmp.Or(ansible.message, volant.message)
	}
	for _, m := range found[:min(len(found), maxFields)] {
		f := Field{Name: c.Mask(m.publicName()), Item: m.item, Ansible: describe(m, m.ansible), Volant: describe(m, m.volant)}
		if hidden {
			f.Name = m.kind
		} else if !volant.private && !m.isChecksum() {
			f.path, f.values = c.Mask(m.field), []any{m.ansible, m.volant}
		}
		d.Fields = append(d.Fields, f)
	}
	c.Differences = append(c.Differences, d)
}

// describe returns what may be said about a value without revealing a secret.
func describe(m mismatch, v any) string {
	if m.kind == KindFlow || m.kind == KindStatus || m.field == "number of items" {
		return value.Str(v)
	}
	if m.isChecksum() {
		return "checksum"
	}
	switch v := v.(type) {
	case absent:
		return "absent"
	case nil:
		return "null"
	case bool:
		return fmt.Sprint(v)
	case string:
		return "text"
	case float64:
		return "float"
	case *value.List:
		return fmt.Sprintf("list of %d", len(v.Items))
	case *value.Dict:
		return fmt.Sprintf("mapping of %d", v.Len())
	}
	return "integer"
}

// series returns the first two parts of a version.
func series(version string) string {
	parts := strings.SplitN(version, ".", 3)
	return strings.Join(parts[:min(2, len(parts))], ".")
}

func (c *comparison) sameSeries() bool { return series(c.Core) == c.Behavior.String() }

// cause returns the known cause of a mismatch with its remedy, or "".
func (c *comparison) cause(m mismatch, ansible, volant *view) string {
	fromModule := !volant.exact && (m.kind == KindStatus || m.kind == KindFacts || m.kind == KindResult || m.kind == KindContent)
	switch {
	case volant.status == "unreachable":
		return "Volant cannot reach the host. Run volant adhoc with -m ping -vvv for the cause."
	case m.kind == KindLoop && slices.Equal(ansible.sortedItems(), volant.sortedItems()):
		return "The items have another order. In ansible-core, filters such as union give text in a random order; add the filter sort."
	case strings.HasPrefix(m.field, "facts.ansible_python"):
		return "The engines have found different interpreters. Set ansible_python_interpreter."
	case fromModule && series(c.Modules) != series(c.Core):
		return fmt.Sprintf("Volant does not use the modules of ansible-core %s. Set ansible_core under [volant] to that installation.", c.Core)
	case !c.sameSeries():
		return fmt.Sprintf("Volant behaves like ansible-core %s. For the values of %[2]s, set core_behavior = %[2]s under [volant] in ansible.cfg.",
			c.Behavior, series(c.Core))
	case fromModule && m.kind == KindFacts:
		return "If the facts are gathered natively, facts = python under [volant] gathers them with ansible-core's module."
	case fromModule && m.kind != KindContent && !volant.sendsFiles:
		return "If the module is native, native_modules = false under [volant] runs ansible-core's version."
	}
	return ""
}
