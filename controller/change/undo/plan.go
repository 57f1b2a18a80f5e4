// Package undo undoes a recorded run, and finds the run that last changed a file. It reads from
// the record which stores to ask (plan.go, login.go), and runs a play with one action (run.go)
// that restores each host (restore.go) or leaves it alone (causes.go), and grades the result
// (result.go). The playbooks drain, verify and undrain run around each batch of that play
// (turns.go, health.go).
package undo

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"volant/controller/change"
	"volant/controller/engine/run"
	"volant/controller/project/usererr"
	"volant/controller/report/record"
	"volant/internal/py/value"
	"volant/wire"
)

// Command is record.Run.Command of an undo.
const Command = "undo"

// Plan is what a record says about undoing its run.
type Plan struct {
	*record.Summary
	// Incomplete says why the record may lack changes; "" if it has all.
	Incomplete string

	listing   *change.Listing
	hosts     map[string]*hostPlan // that the run reached or changed
	dir, home string               // of the project and the user now
}

// hostPlan is what a record says about one host.
type hostPlan struct {
	name   string
	steps  []change.Step
	logins []change.Login
	unsure bool   // its stores may have changes that steps lacks
	lost   string // why steps may lack changes that no store has either
	listed bool   // the run's inventory had it
	// drained says that the run or an earlier undo has left it drained.
	drained bool
	// reverted is the plan of the run, if this is that of its lockout revert.
	reverted *hostPlan
}

func (h *hostPlan) changed() bool {
	return extentOf(h.steps) > record.ExtentNone || (h.unsure && len(h.logins) > 0)
}

// extentOf grades what steps have changed.
func extentOf(steps []change.Step) (extent record.Extent) {
	for _, s := range steps {
		extent = max(extent, record.ExtentOf(s.Changes))
		if extent == record.ExtentMore || s.Omitted > 0 || s.NotUndoable != "" {
			return record.ExtentMore
		}
	}
	return extent
}

// Find loads the run with an ID, a unique prefix or the path of a record. "last" is the latest
// run other than check runs and undos that were incomplete or changed nothing: repeating such an
// undo must continue it, and not apply the changes again. With wire.RevertSuffix, a name
// stands for the lockout revert of that run.
func Find(dir record.Dir, name string) (*Plan, error) {
	switch {
	case name == "":
		return nil, errors.New("the run's name is empty")
	case strings.HasSuffix(name, wire.RevertSuffix):
		p, err := Find(dir, strings.TrimSuffix(name, wire.RevertSuffix))
		if err != nil {
			return nil, err
		}
		return p.ofRevert()
	case strings.ContainsRune(name, filepath.Separator):
		s, err := record.Summarize(name)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
		return load(s)
	case name == "last":
		return last(dir)
	}
	id, err := dir.Find(name)
	if err != nil {
		return nil, err
	}
	return loadRun(dir, id)
}

func loadRun(dir record.Dir, id string) (*Plan, error) {
	s, err := dir.Summary(id)
	if err != nil {
		return nil, fmt.Errorf("run %s: %w", id, err)
	}
	return load(s)
}

func last(dir record.Dir) (*Plan, error) {
	ids, err := dir.IDs()
	if err != nil {
		return nil, err
	}
	var refused *record.Summary // the latest apply that was stale
	for _, id := range slices.DeleteFunc(ids, func(id string) bool { return !record.IsID(id) }) {
		s, err := dir.Outline(id)
		if err != nil {
			return nil, fmt.Errorf("run %s: %w", id, err)
		}
		stale := s.Command == "apply" && s.End != nil && s.End.Tasks == 0
		if stale && refused == nil {
			refused = s
		}
		if s.Hosts != nil && s.Check || stale || s.Command == Command && !complete(s) {
			continue
		}
		// Otherwise `volant apply || volant undo last` would undo an unrelated run.
		if refused != nil && !applySamePlan(refused, s) {
			return loadRun(dir, refused.ID)
		}
		if p, err := loadRun(dir, id); err != nil || s.Command != Command || p.Changed() {
			return p, err
		}
	}
	return nil, errors.New("no run that can have made changes was found")
}

func applySamePlan(a, b *record.Summary) bool {
	if a.Hosts == nil || b.Hosts == nil {
		return false
	}
	return a.PlanDigest != "" && a.PlanDigest == b.PlanDigest
}

// ReversedBy returns the ID of an undo that has reversed changes of a run, or "". It skips records that cannot be read.
func ReversedBy(dir record.Dir, run string) string {
	ids, _ := dir.IDs()
	for _, id := range ids {
		s, err := dir.Outline(id)
		if err != nil || s.Command != Command || s.Hosts == nil || s.Check || s.Pattern != run {
			continue
		}
		if p, err := loadRun(dir, id); err != nil || p.Changed() {
			return id
		}
	}
	return ""
}

// complete reports whether an undo has fully reversed its run on all hosts.
func complete(s *record.Summary) bool {
	return s.End != nil && s.End.Code == 0 && s.Hosts != nil && s.Limit == ""
}

func load(s *record.Summary) (*Plan, error) {
	if s.State == record.StateRunning || record.Going(s.Path) {
		return nil, fmt.Errorf("run %s is still in progress", s.ID)
	}
	list, err := change.List(s.Path)
	if err != nil {
		return nil, fmt.Errorf("run %s: %w", s.ID, err)
	}
	p := &Plan{Summary: s, Incomplete: list.Incomplete, listing: list, hosts: map[string]*hostPlan{}, dir: s.Dir}
	for _, h := range list.Hosts {
		p.hosts[h.Name] = &hostPlan{name: h.Name, steps: h.Steps, logins: h.Logins, unsure: list.Incomplete != ""}
		if !list.Killed { // the record of a killed run names the task that was running
			p.hosts[h.Name].lost = list.Incomplete
		}
	}
	if !list.Tracked || list.Incomplete != "" {
		report, err := readReport(s)
		if err != nil {
			return nil, fmt.Errorf("run %s: %w", s.ID, err)
		}
		p.addUntracked(report, list.Tracked)
	}
	if s.Hosts != nil {
		for _, name := range s.Hosts.Hosts {
			if h := p.hosts[name]; h != nil {
				h.listed = true
			}
		}
	}
	return p, nil
}

// Changed reports whether the run changed a host, or may have.
func (p *Plan) Changed() bool {
	for _, h := range p.hosts {
		if h.changed() {
			return true
		}
	}
	return false
}

// OnlyRestarted reports whether the run did no more than restart and reload services.
func (p *Plan) OnlyRestarted() bool {
	for _, h := range p.hosts {
		if h.changed() && (h.unsure || extentOf(h.steps) > record.ExtentRestarts) {
			return false
		}
	}
	return true
}

// Keys reads the identities that decrypt the run's undo data. It never creates one, and a missing
// one is an error only if the record has changes that need it.
func (p *Plan) Keys(project *run.Project) (*change.Keys, error) {
	keys, err := readKeys(project)
	if err == nil {
		return keys, nil
	}
	for _, h := range p.hosts {
		if n := (&change.Host{Steps: h.steps}).Count(); n.Exact+n.Counter+n.Omitted > 0 || h.unsure && p.Hosts != nil && p.Undo == "on" {
			return nil, usererr.New(usererr.Options, value.Pos{}, "Run %s cannot be undone without its undo identity: %s.", p.ID, err).
				WithHelp("Restore that file, or set undo_identity to the identity that the run used.")
		}
	}
	return &change.Keys{}, nil
}

func readKeys(project *run.Project) (*change.Keys, error) {
	return change.ReadKeys(cmp.Or(project.Config.String("VOLANT_UNDO_IDENTITY"), filepath.Join(project.StateDir(), change.IdentityFile)))
}

// MoveTo says where the run's project and the user's home directory are now.
func (p *Plan) MoveTo(dir, home string) { p.dir, p.home = dir, home }

// Locate returns the absolute path that a file name of the record has now.
func (p *Plan) Locate(name string) string {
	if rest, ok := strings.CutPrefix(name, "~/"); ok {
		return filepath.Join(p.home, rest)
	}
	if !filepath.IsAbs(name) {
		return filepath.Join(p.dir, name)
	}
	if rel, err := filepath.Rel(p.Dir, name); err == nil && filepath.IsLocal(rel) {
		return filepath.Join(p.dir, rel)
	}
	return name
}

// PlaybookDir is the directory of the run's first playbook, which may have group_vars and
// host_vars; "" without one.
func (p *Plan) PlaybookDir() string {
	if p.Hosts == nil || p.Hosts.PlaybookDir == "" {
		return ""
	}
	return p.Locate(p.Hosts.PlaybookDir)
}
