package undo

import (
	"context"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"volant/hostagent/undo/decide"
	"volant/hostagent/undo/files"
	"volant/hostagent/undo/generated"
	"volant/hostagent/undo/resource"
	"volant/hostagent/undo/system"
	"volant/hostagent/undo/usage"
	"volant/wire"
)

// generatedSet is the part of a plan that keeps generated files in step with their sources. Outputs
// whose change the run recorded are restored with the sources, and others are generated again. If
// neither is possible, the change cannot be reversed.
type generatedSet struct {
	*plan
	*generated.Set
	members map[generated.Role][]*decide.Item
}

// addGenerated finds the sets among the items, and adds the commands that they need as reloads.
func addGenerated(ctx context.Context, p *plan) {
	sets := map[string]*generatedSet{}
	for i := range p.host.Items {
		it := &p.host.Items[i]
		chain := p.sim.chains[subject{it.Kind, it.Name}]
		ofTask := slices.ContainsFunc(chain, func(e *entry) bool { return !e.Packaged })
		if it.Kind != wire.ChangeFile || !ofTask {
			continue
		}

		last := entry{Kind: it.Kind, Name: it.Name, Before: chain[len(chain)-1].After}
		set, role := generated.Of(it.Name, chain[0].oldTarget(), last.oldTarget())
		if set == nil || (it.Dir && !it.New) {
			continue
		}
		if sets[set.Name] == nil {
			sets[set.Name] = &generatedSet{plan: p, Set: set, members: map[generated.Role][]*decide.Item{}}
		}
		sets[set.Name].members[role] = append(sets[set.Name].members[role], it)
	}

	for _, name := range slices.Sorted(maps.Keys(sets)) {
		sets[name].keepWithoutSource(ctx)
		sets[name].regenerate(ctx)
	}
}

func (s *generatedSet) changes(it *decide.Item) []*entry {
	return s.sim.chains[subject{it.Kind, it.Name}]
}

// hold finds an item irreversible, unless a lockout revert must restore it.
func (s *generatedSet) hold(it *decide.Item, reason string) {
	mayCauseLockout := s.host.Lockout && it.Access && s.Origin == ""
	if !it.Done && !mayCauseLockout {
		it.Add(decide.Irreversible(reason))
	}
}

// keepWithoutSource keeps what a program generated from a source that the undo does not restore.
func (s *generatedSet) keepWithoutSource(ctx context.Context) {
	for _, it := range slices.Concat(s.members[generated.Source], s.members[generated.Output]) {
		if slices.ContainsFunc(s.changes(it), func(e *entry) bool { return e.LacksState }) {
			s.hold(it, "it belongs to "+s.Name+", of which the task also changed files that were not saved")
		}
	}

	var untracked []string // the sources that a command may have changed unnoticed
	for _, file := range s.Files(ctx, generated.Source) {
		if !within(file, "/etc") && !s.changedByRun(file) && !s.ofNewPackage(file) {
			untracked = append(untracked, file)
		}
	}
	for _, it := range s.members[generated.Output] {
		chain := s.changes(it)
		at := slices.IndexFunc(chain, func(e *entry) bool { return e.Observed && !e.Packaged })
		if at < 0 {
			continue
		}
		if s.Origin != "" {
			s.hold(it, "it is generated from "+s.Origin+", whose earlier state was not saved")
			if s.Name == generated.SELinux && filepath.Base(filepath.Dir(it.Name)) == "policy" {
				it.Firewall = generated.SELinux // it may no longer allow the earlier port of sshd
			}
		}

		old, _ := files.Times(chain[at].Before)
		_, written := files.Times(chain[at].After)
		for _, source := range untracked {
			newer := isRegular(chain[at].Before) && modifiedAt(source).After(old) && !changeTime(source).After(written)
			linked := it.New && files.Target(chain[at].After) == source
			if newer || linked {
				s.hold(it, "it is generated from "+source+", which stays")
			}
		}
	}
}

func (s *generatedSet) ofNewPackage(file string) bool {
	for _, pkg := range s.packages {
		if slices.Contains(pkg.Paths, file) {
			return true
		}
	}
	return false
}

// modifiedAt returns when the content of a file or link last changed, or the zero time.
func modifiedAt(file string) time.Time {
	if st := usage.Stat(file); st != nil {
		return time.Unix(0, st.Mtim.Nano())
	}
	return time.Time{}
}

// endOfRun returns when the run recorded its last change.
func endOfRun(p *plan) time.Time {
	if len(p.sim.h.steps) == 0 {
		return time.Time{}
	}
	if info, err := p.sim.h.file.Stat(); err == nil {
		return info.ModTime()
	}
	return time.Unix(0, p.sim.h.steps[len(p.sim.h.steps)-1].time)
}

// firstChange returns when the run first changed a source.
func (s *generatedSet) firstChange() time.Time {
	const maxDelay = 2 * time.Second // with which an observed change is recorded
	var times []time.Time
	for _, it := range s.members[generated.Source] {
		chain := s.changes(it)
		e := chain[slices.IndexFunc(chain, func(e *entry) bool { return !e.Packaged })]
		_, changed := files.Times(e.After)
		if !e.After.Exists() {
			changed = time.Unix(0, e.step.time).Add(-maxDelay)
		}
		times = append(times, changed)
	}
	return slices.MinFunc(times, time.Time.Compare)
}

// staleOutputs returns the outputs that may have been generated from the run's sources, and that
// the undo cannot restore.
func (s *generatedSet) staleOutputs(ctx context.Context) (stale []string) {
	recorded := map[string]bool{}
	for _, it := range s.members[generated.Output] {
		recorded[it.Name] = true
		unsaved := slices.ContainsFunc(s.changes(it), func(e *entry) bool { return e.Reversal == wire.ReversalNone && !e.Packaged })
		if it.Stays() && (unsaved || s.host.Lockout) {
			stale = append(stale, it.Name)
		}
	}

	first, ended := s.firstChange(), s.ended()
	for _, file := range s.Files(ctx, generated.Output) {
		written := modifiedAt(file)
		// An observed program has rewritten such a file with the same content.
		observed := within(file, "/etc") && (len(recorded) > 0 || len(s.Commands) == 0) && !written.After(ended)
		if !recorded[file] && !observed && !written.Before(first) {
			stale = append(stale, file)
		}
	}
	return stale
}

// pendingEdit returns a source that was edited after the run and that some outputs lack, or "".
func (s *generatedSet) pendingEdit(ctx context.Context, stale []string) string {
	var newest time.Time
	for _, file := range stale {
		if written := modifiedAt(file); written.After(newest) {
			newest = written
		}
	}
	for _, file := range s.Files(ctx, generated.Source) {
		edited := modifiedAt(file)
		if !s.host.Lockout && !s.changedByRun(file) && edited.After(newest) && edited.After(s.ended()) {
			return file
		}
	}
	return ""
}

// regenerate adds the reload that generates the stale outputs again, or else keeps the sources.
func (s *generatedSet) regenerate(ctx context.Context) {
	sources := s.members[generated.Source]
	if len(sources) == 0 {
		return
	}
	stale := s.staleOutputs(ctx)
	if len(stale) == 0 {
		return
	}

	commands := s.CommandsFor(stale, system.HasProgram)
	needed := slices.ContainsFunc(sources, func(it *decide.Item) bool { return it.New && s.Needs(it.Name) })
	if commands == nil || needed {
		for _, it := range sources {
			s.hold(it, stale[0]+" is generated from it, and cannot be generated again")
		}
		return
	}
	if file := s.pendingEdit(ctx, stale); file != "" && !s.keeps(decide.Key{Kind: wire.ChangeFile, Name: file}) {
		for _, it := range sources {
			it.Add(changedSince("generating " + s.Name + " again would also apply the later edit of " + file))
		}
	}

	for _, it := range s.members[generated.Output] {
		if slices.Contains(stale, it.Name) {
			it.Findings = []decide.Finding{decide.Note("it is generated again if its sources are restored")}
		}
	}
	r := restart{entry: reloadOf(s.Name), added: true}
	var names []string
	for _, it := range sources {
		names = append(names, it.Name)
		r.Private = r.Private || it.Private
	}
	r.load = func(ctx context.Context, u *undoer) error { return generate(ctx, u, stale, commands) }
	s.addRestart(r, decide.Restart{Files: names})
}

// generate saves some outputs, and runs the commands that replace them.
func generate(ctx context.Context, u *undoer, outputs []string, commands [][]string) error {
	if u.opt.Check {
		return nil
	}
	for _, file := range outputs {
		if !strings.HasPrefix(file, "/run/") {
			u.describe(ctx, resource.File(file))
		}
	}
	u.describe(ctx, resource.Tool(wire.UndoModule))
	return system.Generate(ctx, commands)
}
