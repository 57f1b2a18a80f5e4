package undo

import (
	"cmp"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"volant/hostagent/undo/decide"
	"volant/hostagent/undo/files"
	"volant/hostagent/undo/require"
	"volant/hostagent/undo/system"
	"volant/wire"
)

// runSummary is what the plain part of a log tells about its run.
type runSummary struct {
	playbook    playbookID
	first, last int64  // the times of its steps
	undoes      string // of its last step: see author.Undoes
	standing    bool   // one of its files is still as it left it

	reverses string            // like undoes, but also after a put-back
	changed  map[subject]int64 // when it last changed each resource
}

// runSummaries are the run that is being undone and the later ones that changed something.
type runSummaries map[string]*runSummary

func (all runSummaries) add(h *head) {
	run := all[h.Author.Run]
	if run == nil {
		run = &runSummary{playbook: h.Author.Playbook, first: h.Time, changed: map[subject]int64{}}
		all[h.Author.Run] = run
	}
	run.reverses = cmp.Or(h.Author.Undoes, run.reverses)
	if h.Time >= run.last {
		run.last = h.Time
		run.undoes = h.Author.Undoes
	}
}

// undone returns when runs were undone, by an undo that was not itself reversed.
func (all runSummaries) undone() map[string]int64 {
	var undos []string
	for id, run := range all {
		if target := all[run.undoes]; target != nil && target != run && !target.standing {
			undos = append(undos, id)
		}
	}
	slices.SortFunc(undos, func(a, b string) int { return cmp.Compare(all[b].last, all[a].last) })

	times := map[string]int64{}
	for _, id := range undos {
		undo := all[id]
		if times[id] == 0 {
			times[undo.undoes] = max(times[undo.undoes], undo.last)
		}
	}
	return times
}

// withdrawn reports whether a run was undone, or only repeated one that has been undone since.
func (all runSummaries) withdrawn(run *requirements, undone map[string]int64) bool {
	if all[run.Run] != nil {
		return undone[run.Run] != 0
	}
	for id, at := range undone {
		if all[id].playbook.same(run.Playbook) && all[id].first < run.Time && run.Time < at {
			return true
		}
	}
	return false
}

// laterRequirements returns the latest run of another playbook that has each requirement.
func (p *plan) laterRequirements(d *directory) map[require.Key]*requirements {
	own := p.runs[p.sim.req.Run]
	if own == nil || !own.playbook.known() { // its repetitions cannot be told from other runs
		return nil
	}
	p.sim.store.storeRequirements("")

	undone := p.runs.undone()
	latest := map[require.Key]*requirements{}
	for _, f := range d.list(requiredSuffix) {
		for _, run := range d.readRequirements(f.name + requiredSuffix) {
			repeats := run.Run == p.sim.req.Run || run.Playbook.same(own.playbook)
			if repeats || run.Time < own.first || p.runs.withdrawn(&run, undone) {
				continue
			}
			for _, key := range run.Keys {
				if latest[key] == nil || latest[key].Time < run.Time {
					latest[key] = &run
				}
			}
		}
	}
	return latest
}

// addLaterNeeds finds what later runs found in place, and the packages that somebody has asked for.
func (p *plan) addLaterNeeds(d *directory) {
	required := p.laterRequirements(d)
	for i := range p.host.Items {
		it := &p.host.Items[i]
		if len(required) == 0 || it.Origin != decide.ThisStore || it.Done || it.Stays() {
			continue
		}
		for _, key := range p.brokenByUndo(it) {
			run := required[key]
			if run == nil || run.Time < it.Time {
				continue
			}
			it.Add(dependency("the later run " + run.Run + " needs it as it is"))
			break
		}
	}
	addManualPackages(p, d, system.ReadDependencies)
}

// addManualPackages finds the dependencies that somebody has since marked as manually installed.
// A task that names a package marks it too, so those that the run's playbook names do not count.
func addManualPackages(p *plan, d *directory, readMarks func() system.Dependencies) {
	marks := sync.OnceValue(readMarks)
	ownKeys := sync.OnceValue(func() []require.Key { return ownRequirements(p, d) })
	for it, chain := range p.undecided(wire.ChangePackage) {
		if !chain[0].installs() || it.Absent || !marks().MarkedManual(it.Name, chain[0].After) {
			continue
		}

		if !namedByTask(it.Key, ownKeys()) {
			it.Add(dependency("it came as a dependency, and has since been marked as manually installed"))
		}
	}
}

// ownRequirements returns the requirements of the run and of its repetitions.
func ownRequirements(p *plan, d *directory) (keys []require.Key) {
	own := p.runs[p.sim.req.Run]
	if own == nil {
		return nil
	}
	for _, f := range d.list(requiredSuffix) {
		for _, run := range d.readRequirements(f.name + requiredSuffix) {
			if run.Playbook.same(own.playbook) && run.Time >= own.first {
				keys = append(keys, run.Keys...)
			}
		}
	}
	return keys
}

// brokenByUndo returns the requirements that hold now, and would not after restoring an item.
func (p *plan) brokenByUndo(it *decide.Item) (keys []require.Key) {
	add := func(c require.Condition) {
		for _, name := range namesInTasks(it.Key) {
			keys = append(keys, require.KeyOf(c, it.Kind, name))
		}
	}
	switch {
	case it.Absent && it.New:
	case it.Absent:
		add(require.Absent)
	case it.New && it.Kind == wire.ChangeFile:
		add(require.Present)
		keys = append(keys, servedBy(it.Name)...)
		for dir := it.Name; len(dir) > 1; dir = filepath.Dir(dir) {
			if clone := p.sim.chains[subject{it.Kind, dir + "/.git"}]; len(clone) > 0 && clone[0].step.time == it.Time {
				keys = append(keys, require.KeyOf(require.Tree, it.Kind, dir))
			}
		}
	case it.New:
		add(require.Present)
		for _, file := range it.Files {
			keys = append(keys, require.KeyOf(require.Present, wire.ChangeFile, file))
			keys = append(keys, servedBy(file)...)
		}
	case it.Kind == wire.ChangeCheckout, it.Link:
		add(require.Content)
	case it.Content != it.OldContent:
		add(require.Content)
		keys = append(keys, p.addedLines(it.Name)...)
	}
	return keys
}

// addedLines returns the keys of the lines that a file did not have before the run.
func (p *plan) addedLines(file string) (keys []require.Key) {
	content, _ := p.oldContent(p.sim.chains[subject{wire.ChangeFile, file}])
	old := map[string]bool{}
	for line := range strings.Lines(string(content)) {
		old[strings.TrimSpace(line)] = true
	}
	for line := range strings.Lines(string(readStart(file))) {
		if !old[strings.TrimSpace(line)] {
			keys = append(keys, require.KeyOfLine(file, line))
		}
	}
	return keys
}

// namesInTasks returns the names by which a task may refer to a resource.
func namesInTasks(key decide.Key) []string {
	names := []string{key.Name}
	switch key.Kind {
	case wire.ChangePackage:
		name, _, _ := strings.Cut(key.Name, ":")
		if suffix := filepath.Ext(name); slices.Contains(rpmArchitectures, suffix) {
			name = strings.TrimSuffix(name, suffix)
		}
		names = append(names, name)
	case wire.ChangeUnit: // an init script, or a unit with its scope
		names = append(names, key.Name[strings.LastIndexAny(key.Name, "/:")+1:])
	case wire.ChangeFile:
		if alias, ok := strings.CutPrefix(key.Name, "/usr/"); ok && files.Resolve("/"+alias) == key.Name {
			names = append(names, "/"+alias)
		}
	default:
	}
	return names
}

var rpmArchitectures = []string{".noarch", ".x86_64", ".i686", ".aarch64", ".armv7hl", ".ppc64le", ".s390x"}

// servedBy returns the requirements of the service that a file defines or enables.
func servedBy(file string) []require.Key {
	if !decide.IsServiceFile(file) {
		return nil
	}

	name := strings.TrimSuffix(filepath.Base(file), ".service")
	keys := []require.Key{require.KeyOf(require.Enabled, wire.ChangeUnit, name)}
	if onlyEnables := strings.HasSuffix(filepath.Dir(file), ".wants"); !onlyEnables {
		keys = append(keys, require.KeyOf(require.Present, wire.ChangeUnit, name))
	}
	return keys
}
