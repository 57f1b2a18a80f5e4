package compare

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"volant/controller/inspect/compare/evidence"
	"volant/controller/project/compat"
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
	Natives  bool // Volant may use its native modules
	Outline  *Outline
	Omitted  int // hosts that the sample leaves out
	// Representatives are the hosts that stand for those.
	Representatives map[string]bool
	// Unconverged is the result of Volant.Unconverged.
	Unconverged int
	// Selected says that options select some of the tasks.
	Selected bool
	Dir      string // file names are relative to it
	// Environment is the directory of the environment of the project's lock, and Sources is what
	// ansible-playbook uses in its place. They are empty without a lock.
	Environment string
	Sources     *Sources
	Accept      *AcceptFile // nil if the project has none
	Interrupted bool
	// Mask removes the known secrets from a text.
	Mask func(string) string
	// Secrets are those among the variables that Volant has read. It may be nil.
	Secrets *Secrets
	// Cache is nil if real runs begin without cached facts.
	Cache *FactCache
}

// maskValue is Mask for values and messages, which may also contain a secret variable.
func (in Input) maskValue(text string) string {
	if in.Secrets != nil {
		text = in.Secrets.mask(text)
	}
	return in.Mask(text)
}

// Compare returns the report of the runs.
func Compare(in Input) *Report {
	in.Again, in.Outline = cmp.Or(in.Again, in.Volant), cmp.Or(in.Outline, &Outline{})
	c := &comparison{Input: in, hosts: map[string]bool{}, Report: &Report{
		AnsibleCore: in.Core, CoreBehavior: in.Behavior.String(), OmittedHosts: in.Omitted, UnconvergedHosts: in.Unconverged, mask: in.maskValue,
		Differences: []Difference{}, NotCompared: []Gap{}, Errors: []string{},
		Accepted: []Accepted{}, Notes: []string{}, Warnings: []string{}, Sources: in.Sources, Interrupted: in.Interrupted,
		Plugins: append([]string{}, slices.Sorted(maps.Keys(in.Ansible.plugins))...),
	}}
	c.state, c.flow = newState(in), &flow{hosts: map[string]*hostFlow{}}
	c.secret, c.doubts = secretRecords(in.Volant), newDoubts(in.Outline)
	c.compareRuns()
	c.Hosts = len(c.hosts)
	for host := range in.Outline.hosts {
		if !c.hosts[host] {
			c.hostsWithoutResults++
		}
	}
	c.compareSources()
	c.accept()
	c.coverage()
	c.addNotes()
	if in.Interrupted {
		c.Errors = append(c.Errors, "The comparison was interrupted, so this report is partial.")
	}
	if in.Ansible.failed() {
		c.Errors = append(c.Errors, "The run of ansible-playbook ended with an error.")
	}
	if in.Volant.failed() || in.Again.failed() {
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
	case c.Tasks.NotCompared > 0:
		c.Verdict = VerdictIncomplete
	default:
		c.Verdict = VerdictSame
	}
	return c.Report
}

type comparison struct {
	Input
	*Report
	hosts    map[string]bool
	state    *state
	flow     *flow
	doubts   *doubts
	secret   map[*record]bool // of Volant
	implicit int              // the compared results of tasks that no file has, and of meta tasks
	// lastShared has, by host, the last record that both runs have, until it has been compared.
	lastShared map[string]key
	// moduleDiffers says that a difference without a known cause is in what a module returned.
	moduleDiffers bool
	// agreesAfterStop says that a task of a file has run, and reasonMayStop is its only gap.
	agreesAfterStop bool
}

// comparedTask reports whether a task that ran was compared. Fact gathering counts only if the playbook has nothing else.
func (c *comparison) comparedTask() bool {
	if c.Compared > c.Skipped+c.implicit || c.agreesAfterStop {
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
	c.lastShared = map[string]key{}
	for _, a := range c.Ansible.records {
		if c.Volant.byKey[a.key] != nil {
			c.lastShared[a.host] = a.key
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
		if c.lastShared[a.host] == a.key {
			delete(c.lastShared, a.host)
		}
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
	at, only := c.count(present), present.view()
	c.noteUnopenedVaults(only)
	own := c.state.result(present, only)
	c.state.noteDivergence(present, only, only)
	c.state.noteStop(present)
	c.doubts.note(present, only, false, own, false)
	c.state.apply(present, only, outcome{inputs: c.state.inputs(present, only, own), result: own, differs: true})
	switch {
	case c.endedBefore(other, present):
		c.NotCompared = append(c.NotCompared, reasonEnded.at(at))
	case !c.endedBefore(c.Again, present) && (c.Again.byKey[present.key] == nil) != (v == nil):
		c.NotCompared = append(c.NotCompared, reasonVaries.at(at))
	case c.flow.explains(present, only):
		c.flow.split(present, only)
		c.NotCompared = append(c.NotCompared, reasonInconclusive.at(at))
	default:
		c.Compared++
		c.addDifference(at, []mismatch{m}, &view{}, &view{})
	}
}

// endedBefore reports whether a run may lack a record because it ended early. That is not so if it
// has a later record of the host.
func (c *comparison) endedBefore(run *Run, r *record) bool {
	later, found := c.lastShared[r.host]
	return run.Err != nil && (!found || run.byKey[later] == nil)
}

// both compares a task that both engines have run. early says that Volant has run it before the host's previous one.
func (c *comparison) both(a, v *record, early bool) {
	at := c.count(v)
	ansible, volant := a.view(), v.view()
	volant.private = volant.private || c.secret[v]
	c.noteUnopenedVaults(volant)
	again := cmp.Or(c.Again.byKey[v.key], v).view()
	w := &walker{kind: KindFlow}
	first := key{host: v.host, place: v.place}
	c.flow.meet(v, volant, c.Ansible.repeats[first] == c.Volant.repeats[first])
	if early && !c.flow.explains(v, volant) {
		w.note(KindFlow, "later", "earlier", "earlier")
	}
	if !ansible.unreadable && !volant.unreadable {
		c.compareItems(w, ansible, volant, again)
	}
	if volant.hasRandomKeyword(v.host) { // a delay has few choices, so two runs of Volant often agree
		w.found = slices.DeleteFunc(w.found, func(m mismatch) bool { return m.field == KindKeywords+".delay" })
	}
	own := c.state.result(v, volant)
	in := c.state.inputs(v, volant, own)
	found := slices.DeleteFunc(slices.Clone(w.found), in.explains)
	gap := c.gap(v, ansible, volant, in, w)
	if gap == reasonUnreachable && ansible.gap() == gap {
		c.Errors = append(c.Errors, fmt.Sprintf("The host %s is unreachable.", at.Host))
	}
	implicit := slices.Contains(implicitActions, v.action) || v.action == "meta"
	switch {
	case len(found) > 0:
		c.Compared++
		c.addDifference(at, found, ansible, volant)
	case gap != noGap:
		c.NotCompared = append(c.NotCompared, newGap(at, gap, ansible, volant))
	case c.state.mayStopBefore(v, volant):
		mayStop := reasonMayStop.at(at)
		mayStop.skipped = volant.status == "skipped"
		c.NotCompared = append(c.NotCompared, mayStop)
		c.agreesAfterStop = c.agreesAfterStop || (!implicit && volant.status != "skipped")
	case volant.status == "skipped":
		c.Compared++
		c.Skipped++
	case implicit:
		c.Compared++
		c.implicit++
	default:
		c.Compared++
	}
	c.doubts.note(v, volant, gap == noGap && len(found) == 0, own, c.Representatives[v.host])
	if c.mayStopOne(v, ansible, volant, in, own, w) {
		c.state.noteStop(v)
	}
	steers := v.isInclude() || v.action == "add_host" || v.action == "group_by"
	endsDifferently := slices.ContainsFunc(w.found, func(m mismatch) bool { return steers || m.kind == KindStatus || m.kind == KindLoop })
	if endsDifferently && len(found) == 0 {
		c.flow.split(v, ansible, volant)
	}
	if len(w.found) > len(found) { // so its variables differ for no reason of their own
		own = own.or(uncertainty{unknown, reasonInconclusive})
	}
	if len(w.found) > 0 || in.all().level > certain || c.intendedDifference(v, volant) != noGap {
		c.state.noteDivergence(v, volant, ansible)
	}
	c.state.apply(v, volant, outcome{inputs: in, result: own, same: gap == noGap && len(w.found) == 0, differs: endsDifferently})
}

// gap returns why a task does not count as the same, given that no difference is reported for it.
// It is noGap only if both engines have evaluated all of it, with the values of a real run.
func (c *comparison) gap(r *record, ansible, volant *view, in inputs, w *walker) gapReason {
	gap, uncertain := cmp.Or(volant.gap(), ansible.gap()), in.all()
	switch {
	case gap == reasonUnreachable:
		return gap
	case len(w.found) > 0:
		return reasonInconclusive
	case uncertain.level == unknown && uncertain.reason != reasonOwnResult:
		return uncertain.reason
	case gap != noGap:
		return gap
	case w.varies:
		return reasonVaries
	case uncertain.level > certain:
		return uncertain.reason
	case c.state.meetsDivergence(r, volant):
		return reasonHostState
	case ansible.lacksContent || volant.lacksContent:
		return reasonNoContent
	case r.action == "group_by" && c.Omitted > 0:
		return reasonGroups
	case r.action == "script" && c.state.host(r.host).changed && slices.ContainsFunc(volant.endings, func(e ending) bool { return e.skip == skipCreates }):
		return reasonCheckMode // a real run may execute it, and evaluate its changed_when
	}
	return c.intendedDifference(r, volant)
}

// newGap describes a result that was not compared, with its failure if both engines have one.
func newGap(at Location, reason gapReason, ansible, volant *view) Gap {
	gap := reason.at(at)
	a, v := ansible.failure(), volant.failure()
	if a.status != "failed" || v.status != "failed" {
		return gap
	}
	gap.Stage = v.failure
	if !ansible.hidden && !volant.hidden && !volant.private {
		gap.messages = []string{a.message, v.message}
	}
	if reason == reasonFailed {
		stage := stageNames[v.failure]
		if v.failedInLabel() {
			stage = "the label of its loop"
		}
		gap.Reason = "The task fails under both engines in " + stage + "."
		if !sameCause(a, v) {
			gap.Reason += " The messages differ, so the causes may."
		}
	}
	return gap
}

// kindStages are, by kind, the last stage that a value depends on.
var kindStages = map[string]string{
	KindLoop: evidence.Loop, KindKeywords: evidence.Keywords, KindArguments: evidence.Arguments, KindContent: evidence.Action, KindFacts: evidence.Action, KindResult: evidence.Result,
}

func (c *comparison) compareItems(w *walker, ansible, volant, again *view) {
	if ansible.aborted || volant.aborted {
		compareAborted(w, ansible, volant, again)
		return
	}
	if ansible.loop != volant.loop || len(ansible.items) != len(volant.items) {
		w.kind, w.stage = KindLoop, evidence.Loop
		w.note("number of items", ansible.count(), volant.count(), again.count())
		return
	}
	if len(again.items) != len(volant.items) || again.aborted {
		again = volant
	}
	for i, a := range ansible.items {
		v := volant.items[i]
		if volant.loop {
			w.item = i + 1
		}
		for name, part := range a.All() {
			w.kind = value.Str(name)
			w.stage = kindStages[w.kind]
			// The modules of another version may return more. A playbook that reads such a key differs later.
			fromModule := w.kind == KindLoop || (w.kind == KindFacts || w.kind == KindResult) && !volant.exact
			w.moreKeys = fromModule && (compat.Predates(c.Core) || !c.sameSeries())
			w.anyInterpreter = compat.Predates(c.Core)
			switch {
			case w.kind == KindStatus:
				compareEndings(w, ansible.endings[i], volant.endings[i], again.endings[i])
			case !v.Has(name):
			case w.kind == KindKeywords:
				w.walk(w.kind, part, v.Lookup(name), entry(again.items[i], name))
				compareConnections(w, ansible.endings[i], volant.endings[i], again.endings[i])
			case w.kind != KindContent:
				w.walk(w.kind, part, v.Lookup(name), entry(again.items[i], name))
			case a.Lookup(KindStatus) == v.Lookup(KindStatus): // otherwise the status is the difference
				compareContents(w, dict(part), dict(v.Lookup(name)), dict(again.items[i].Lookup(name)))
			}
		}
	}
	if len(w.found) == 0 && !w.varies {
		w.kind, w.stage, w.item = KindStatus, evidence.Result, 0
		w.walk(KindStatus, ansible.status, volant.status, again.status)
	}
}

// The fields that say why an item has its status.
const (
	fieldReason    = "status.reason"
	fieldCondition = "status.condition"
	fieldUntil     = "status.until"
)

// compareEndings compares the status of an item, and why it has it.
func compareEndings(w *walker, ansible, volant, again ending) {
	w.kind, w.stage = KindStatus, earlierStage(ansible.stage, volant.stage)
	bothEvaluated := ansible.until != "" && volant.until != "" && ansible.skip == ""
	switch {
	case ansible.status != volant.status:
		w.note(KindStatus, ansible.status, volant.status, again.status)
	case ansible.reason() != volant.reason():
		w.note(fieldReason, ansible.reason(), volant.reason(), again.reason())
	case ansible.condition != volant.condition:
		w.note(fieldCondition, ansible.condition, volant.condition, again.condition)
	case bothEvaluated && ansible.until != volant.until:
		w.note(fieldUntil, ansible.until, volant.until, again.until)
	}
}

// compareConnections compares the connection variables that are set. ansible-core adds others.
func compareConnections(w *walker, ansible, volant, again ending) {
	of := func(e ending) *value.Dict { return dict(e.call.Lookup("connection_variables")) }
	for name, v := range of(volant).All() {
		w.walk(KindKeywords+"."+value.Str(name), asText(of(ansible).Lookup(name)), asText(v), asText(of(again).Lookup(name)))
	}
}

// compareAborted compares a loop that has failed without the results of its items under one engine
// or both.
func compareAborted(w *walker, ansible, volant, again *view) {
	aborted := ansible
	if !ansible.aborted {
		aborted = volant
	}
	want := aborted.endings[0]
	// closest returns the item that has failed in the same way, or else what the task has ended
	// with.
	closest := func(v *view) ending {
		if i := slices.IndexFunc(v.endings, func(e ending) bool { return e.failure == want.failure }); i >= 0 {
			return v.endings[i]
		}
		if v.status == "failed" {
			return v.failure()
		}
		return ending{status: v.status, stage: evidence.Result}
	}
	compareEndings(w, closest(ansible), closest(volant), closest(again))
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
	return Location{Host: r.host, Task: c.Mask(r.name), File: c.relative(r.file), Line: r.line, column: r.column}
}

// maxFields limits the fields that a difference lists.
const maxFields = 20

func (c *comparison) addDifference(at Location, found []mismatch, ansible, volant *view) {
	if others := slices.DeleteFunc(slices.Clone(found), mismatch.isChecksum); len(others) > 0 {
		found = others
	}
	d := Difference{Location: at, Kind: found[0].kind, MoreFields: max(0, len(found)-maxFields), Cause: c.cause(found[0], ansible, volant)}
	hidden := ansible.hidden || volant.hidden
	d.signature = c.signatureOf(found, hidden)
	if !hidden && !volant.private && (ansible.status != volant.status || found[0].field == fieldReason) {
		d.message = cmp.Or(ansible.message, volant.message)
		if ansible.message != "" && volant.message != "" {
			d.message = "ansible-core: " + excerpt(c.mask(ansible.message), 0, shownBytes) + " Volant: " + volant.message
		}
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
	if m.kind == KindFlow || (m.kind == KindStatus && m.field != fieldCondition) || m.field == "number of items" {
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
