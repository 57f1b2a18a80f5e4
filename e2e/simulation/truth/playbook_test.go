package truth

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"volant/controller/change/plan"
	"volant/controller/report/record"
	"volant/internal/jobenv"
	"volant/internal/testkit/sample"
	"volant/wire"
)

// edit is what a run has done to a file.
type edit struct {
	place
	before, after string
	existed       bool
}

// differs reports whether a task would change a file for a host.
func (w *world) differs(p *process, t task, host string) bool {
	text, exists := w.read(t.place(p.job, host, p.version))
	return t.lasts() && (!exists || text != p.wanted[host][t.name])
}

// predict returns the outcome of a task in check mode.
func (w *world) predict(p *process, t task, host string) byte {
	hasVersion := w.machines[host].files[p.job].version() == p.version
	switch {
	case t.isCommand(), t.name == drain && hasVersion:
		return record.Skipped
	case t.name == drain, t.name == reload, w.differs(p, t, host):
		return record.Changed
	}
	return record.OK
}

// apply runs a playbook, and returns the lines that its record gets besides the outcomes.
func (w *world) apply(p *process) []record.Line {
	var readers []string
	var lines []record.Line
	machines := map[string]string{}
	for _, host := range p.hosts {
		p.outcomes[host] = map[string]byte{}
		m := w.connected(p, host)
		if present := w.machines[host]; present != nil && !p.compares {
			otherVersion := present.files[p.job].version() != p.version
			repeats := present.lastWord[p.job] && otherVersion && p.version == w.head[p.job] // as after each commit
			present.lastWord[p.job] = p.checks() && (p.prompted || repeats) && (m == nil || otherVersion)
			w.noteProof(p, host, false)
		}
		if m == nil {
			p.outcomes[host][p.tasks[0].name] = record.Unreachable
			p.complete = p.complete && p.releasesWithout(host)
			continue
		}

		machines[host] = m.id
		m.seenBy[p.job] = true
		if p.checks() {
			w.checkHost(p, host)
		} else {
			lines = append(lines, w.applyHost(p, host)...)
		}
		if p.checks() || !p.version.is(broken) {
			readers = append(readers, host)
			delete(m.unseen, p.job)
		}
		if slices.Contains(slices.Collect(maps.Values(p.outcomes[host])), record.Changed) {
			p.noteChanged(host)
		}
	}

	reads, err := p.reads(readers, machines)
	w.must(err)
	lines = append(lines, reads, &record.Files{Kept: p.keptFiles()})
	if p.name() == "plan" {
		return append(lines, &record.Plan{Data: p.makePlan().Encode()})
	}
	return lines
}

// keptFiles returns the paths that a module has found right on some host.
func (p *process) keptFiles() []string {
	kept := map[string]bool{}
	for _, t := range p.tasks {
		for host, outcomes := range p.outcomes {
			if t.lasts() && !t.isCommand() && outcomes[t.name] == record.OK {
				kept[t.place(p.job, host, p.version).path()] = true
			}
		}
	}
	return slices.Sorted(maps.Keys(kept))
}

func (p *process) noteChanged(host string) {
	if !slices.Contains(p.changed, host) {
		p.changed = append(p.changed, host)
	}
}

// leads reports whether the task with run_once is the turn of a host, and notes that. An apply
// leaves the task to the host of its plan.
func (p *process) leads(host string) bool {
	planned := p.plan == nil || slices.Contains(p.plan.Report.LeadingHosts, host)
	if p.leader == "" && planned {
		p.leader = host
	}
	return p.leader == host
}

// checkHost runs the tasks of a host in check mode.
func (w *world) checkHost(p *process, host string) {
	clean, skipped := true, false
	for _, t := range p.tasks {
		if t.name == migrate && !p.leads(host) {
			p.outcomes[host][t.name] = record.None
			continue
		}
		p.outcomes[host][t.name] = w.predict(p, t, host)
		clean = clean && (t.isCommand() || !w.differs(p, t, host))
		skipped = skipped || t.isCommand()
	}
	if !p.compares {
		w.machines[host].skipped[p.job] = skipped
		w.noteProof(p, host, clean && !skipped)
	}
}

// applyHost runs the tasks of a host, and returns the lines about their changes.
func (w *world) applyHost(p *process, host string) (lines []record.Line) {
	m := w.machines[host]
	notified := slices.ContainsFunc(p.tasks, func(t task) bool { return w.differs(p, t, host) })
	if notified && !p.version.is(broken) {
		w.checkWrite(p, host, m)
		m.had[p.job] = true
	}

	for i, t := range p.tasks {
		if t.name == release && p.version.is(broken) {
			p.outcomes[host][t.name] = record.Failed
			p.complete = false
			return lines
		}

		outcome, change := w.runTask(p, t, host)
		p.outcomes[host][t.name] = outcome
		if outcome != record.Changed {
			continue
		}
		target := cmp.Or(t.delegate, host)
		p.noteChanged(target)
		if edits := w.machines[target].edits; edits[p] == nil {
			edits[p] = []edit{}
		}
		if !w.omitsChanges {
			lines = append(lines, &record.Changes{Task: uint64(i + 1), Host: target, Changes: []wire.Change{change}})
		}
	}
	lines = append(lines, p.runHandler(host, m, notified)...)
	w.noteProof(p, host, !m.unloaded[p.job])
	return lines
}

// runTask runs a task for a host. change is valid if the task has changed something.
func (w *world) runTask(p *process, t task, host string) (outcome byte, change wire.Change) {
	program := wire.Change{Kind: wire.ChangeProgram, Name: t.name}
	switch {
	case t.name == migrate && !p.leads(host):
		return record.None, change
	case t.name == migrate && !w.migrated[p.version]:
		w.migrated[p.version] = true
		w.saw("migration", true)
		return record.Changed, program
	case t.name == reload:
		return record.Changed, wire.Change{Kind: wire.ChangeReload, Name: "web.service", Reversal: wire.ReversalCounter}
	case t.name == drain && w.predict(p, t, host) == record.Skipped:
		return record.Skipped, change
	case t.name != drain && !w.differs(p, t, host):
		return record.OK, change
	}

	e := edit{place: t.place(p.job, host, p.version), after: p.wanted[host][t.name]}
	e.before, e.existed = w.read(e.place)
	w.writeAs(p.job, e.place, e.after, true)
	edits := w.machines[e.host].edits
	if i := slices.IndexFunc(edits[p], func(earlier edit) bool { return earlier.place == e.place }); i >= 0 {
		edits[p][i].after = e.after
	} else {
		edits[p] = append(edits[p], e)
	}
	if t.isCommand() {
		return record.Changed, program
	}

	change = wire.Change{Kind: wire.ChangeFile, Name: e.path(), After: digest(e.after), Reversal: wire.ReversalExact}
	if e.existed {
		change.Before = digest(e.before)
	}
	return record.Changed, change
}

// writeAs writes or removes a file in a run of a job. The file may be another job's too.
func (w *world) writeAs(job string, at place, text string, exists bool) {
	w.write(at, text, exists)
	if at.dir != etc {
		return
	}
	other := except([]string{base, tools}, []string{job})[0]
	m := w.machines[at.host]
	w.saw("file that another job has overwritten", m.had[other])
	m.edited[other] = true
	delete(m.proof, other)
}

// runHandler runs the handler that every task notifies, and returns the lines about it.
func (p *process) runHandler(host string, m *machine, notified bool) []record.Line {
	line := &record.Due{Hosts: []string{host}}
	inherited := p.due[host] != nil && p.due[host].HasHandlers()
	if notified || inherited {
		m.unloaded[p.job] = m.reloadFails
	}
	if (notified || inherited) && m.reloadFails {
		p.outcomes[host][p.tasks[len(p.tasks)-1].name] = record.Failed
		p.complete = false
		line.FollowUps = []record.FollowUp{{Handlers: []string{"reload"}}}
	}

	if p.env[record.DueVariable] == "" {
		return nil
	}
	return []record.Line{line}
}

func (p *process) makePlan() *plan.Plan {
	report := plan.Report{Run: p.record.ID(), Created: p.begun}
	for _, host := range p.hosts {
		if p.reached[host] == nil && p.leavesPending() {
			report.Pending = append(report.Pending, host)
			continue
		}
		report.Hosts = append(report.Hosts, host)
		if p.outcomes[host][p.tasks[0].name] == record.Unreachable {
			report.Failures = append(report.Failures, plan.Failure{Hosts: []string{host}, Message: "The host was lost.", Unreachable: true})
		}
	}

	for _, t := range p.tasks {
		listed, class := byte(record.Changed), plan.ClassChange
		if t.isCommand() {
			listed, class = record.Skipped, plan.ClassUnevaluated
		}
		byContent := map[string][]string{}
		for _, host := range filter(report.Hosts, func(host string) bool { return p.outcomes[host][t.name] == listed }) {
			content := digest(p.wanted[host][t.name])
			byContent[content] = append(byContent[content], host)
		}
		for _, content := range slices.Sorted(maps.Keys(byContent)) {
			report.Entries = append(report.Entries, plan.Entry{
				Class: class, Task: plan.Task{ID: t.name, Name: t.name, Module: t.action}, Delegate: t.delegate, Args: content, Hosts: byContent[content],
			})
		}
	}
	if p.leader != "" {
		report.LeadingHosts, report.RunOnceHosts = []string{p.leader}, []string{p.leader}
	}
	return &plan.Plan{Salt: []byte{1}, Options: plan.Options{Playbooks: []string{p.job + ".yml"}, SkipTags: p.skipTags}, Report: report}
}

// isStale reports whether an apply would make other changes than those of its plan.
func (w *world) isStale(p *process) bool {
	for host := range strings.FieldsSeq(p.env[jobenv.RequiredHosts]) {
		if p.reached[host] == nil {
			return true
		}
	}

	planned := map[string][]string{}
	for _, e := range p.plan.Report.Entries {
		for _, host := range e.Hosts {
			if e.Class == plan.ClassChange {
				planned[host] = append(planned[host], e.Task.ID+e.Args)
			}
		}
	}

	for host, m := range p.reached {
		if m != w.machines[host] { // the apply loses it
			continue
		}
		var needed []string
		for _, t := range p.tasks {
			if w.predict(p, t, host) == record.Changed {
				needed = append(needed, t.name+digest(p.wanted[host][t.name]))
			}
		}
		hasOthers := len(except(needed, planned[host])) > 0
		lacksSome := len(needed) < len(planned[host]) && !p.has("--continue")
		if hasOthers || lacksSome {
			return true
		}
	}
	return false
}

// undo restores the files that a run has changed, or leaves a host alone if one has changed again.
func (w *world) undo(p *process) (lines []record.Line) {
	run := w.runs[p.args[1]]
	departed := setOf(p.lines(p.env[jobenv.DepartedHosts]))
	for _, host := range p.hosts {
		_, listed := p.inventory[host]
		result := &record.Undone{Run: run.record.ID(), Host: host}
		var outcome byte
		switch m := w.connected(p, host); {
		case departed[host] || !listed:
			result.State = record.HostDeparted
		case m == nil:
			result.State = record.HostUndoFailed
			result.Offline = p.reached[host] == nil
			outcome = record.Unreachable
		default:
			result = w.undoOn(m, run, host)
			outcome = record.Failed
		}
		if result.State == record.HostUndone || result.State == record.HostPartlyUndone {
			outcome = record.Changed
			p.changed = append(p.changed, host)
		}
		p.outcomes[host] = map[string]byte{"undo": outcome}
		lines = append(lines, result)
	}
	if len(p.changed) == 0 && !p.inRollout {
		w.forgetUndo(run)
	}
	w.disturb()
	return lines
}

func (w *world) undoOn(m *machine, run *process, host string) *record.Undone {
	result := &record.Undone{Run: run.record.ID(), Host: host, State: record.HostUndone}
	edits, hasData := m.edits[run]
	if !hasData {
		result.State = record.HostNotUndoable
		return result
	}
	for _, e := range edits {
		if text, _ := w.read(e.place); text != e.after && text != e.before {
			return sample.LeftAlone(result.Run, host)
		}
	}

	for _, e := range edits {
		if text, exists := w.read(e.place); text == e.before && exists == e.existed {
			continue
		}
		w.writeAs(run.job, e.place, e.before, e.existed)
		change := wire.Change{Kind: wire.ChangeFile, Name: e.path(), Reversal: wire.ReversalExact}
		result.Items = append(result.Items, wire.UndoItem{Change: change, Status: wire.UndoRestored})
	}
	if run.outcomes[host][migrate] == record.Changed { // what the command has done stays
		result.State, result.UnknownEffects = record.HostPartlyUndone, true
	}
	return result
}
