package undo

import (
	"os"
	"path/filepath"
	"slices"
	"strings"

	"volant/hostagent/undo/decide"
	"volant/hostagent/undo/evidence"
	"volant/hostagent/undo/files"
	"volant/hostagent/undo/observe"
	"volant/hostagent/undo/resource"
	"volant/hostagent/undo/system"
	"volant/internal/mounts"
	"volant/internal/py/value"
	"volant/wire"
)

const unproven = "another process may have changed it: the task does not name it"

// maxPrograms bounds the programs of a sub-task that serve as evidence.
const maxPrograms = 32

// hasArguments is false in an undo, whose changes need no evidence.
func (w *watch) hasArguments() bool { return w.task != nil && w.task.Args.Dict != nil }

// noteProgram keeps what the task's arguments will not tell about a program when it has ended.
func (w *watch) noteProgram(c resource.Change) {
	if !w.hasArguments() || len(w.programs) >= maxPrograms {
		return
	}
	if text := c.Name + " " + c.Code; !slices.Contains(w.programs, text) {
		w.programs = append(w.programs, text)
	}
	if w.task.Module[strings.LastIndexByte(w.task.Module, '.')+1:] != "raw" {
		return
	}
	for _, script := range w.task.Files { // they are removed with the staging directory
		if path, ok := w.task.Args.Str(script.Arg); ok {
			w.programs = append(w.programs, string(evidence.ReadCode(path)))
		}
	}
}

// newEvidence collects what the sub-task says about itself. The caller holds mu.
func (r *Recorder) newEvidence() *evidence.Task {
	task := r.watch.task
	remote := mounts.Current()
	running := !r.ended
	t := &evidence.Task{Dirs: []string{os.Getenv("HOME")}}
	t.Avoid = func(path string) bool { return remote.Holds(path) || (running && observe.Removable(path)) }
	if dir, ok := task.Args.Str("chdir"); ok && filepath.IsAbs(dir) {
		t.Dirs = []string{dir}
	}
	for _, dir := range withPAMState(r.scope.Tracked) {
		if !t.Avoid(dir) {
			dir = filepath.Dir(files.Resolve(dir + "/x"))
		}
		t.Roots = append(t.Roots, filepath.Clean(dir))
	}

	t.Add(task.Module[strings.LastIndexByte(task.Module, '.')+1:])
	eachText(task.Args.Dict, t.Add)
	for _, v := range task.Environment {
		t.Add(v.Value)
	}
	for _, text := range r.watch.programs {
		t.Add(text)
	}
	return t
}

func eachText(v any, visit func(string)) {
	switch v := v.(type) {
	case *value.Dict:
		for _, item := range v.All() {
			eachText(item, visit)
		}
	case *value.List:
		for _, item := range v.Items {
			eachText(item, visit)
		}
	default:
		if text, ok := value.Text(v); ok {
			visit(text)
		}
	}
}

// unprovenChanges returns the observed changes that nothing ties to the sub-task. The caller holds
// mu.
func (r *Recorder) unprovenChanges(seen []resource.Observation, packaged bool) map[subject]bool {
	w := &r.watch
	seen = slices.DeleteFunc(slices.Clone(seen), func(o resource.Observation) bool {
		described := r.latest[subject{o.Kind, o.Name}] != nil
		return described || o.Unrestorable != "" || (packaged && !ofPackage(o))
	})
	if len(seen) == 0 || w.window == nil || !w.hasArguments() {
		return nil
	}
	if w.evidence == nil || r.ended { // a script may have appeared since
		w.evidence = r.newEvidence()
	}

	found := map[subject]bool{}
	for file := range w.evidence.UnnamedFiles(seen, w.began) {
		found[subject{wire.ChangeFile, file}] = true
	}
	var byOthers map[string]bool
	if packaged {
		var installed []string
		for _, o := range seen {
			if !system.Installed(o.Before) {
				installed = append(installed, o.Name)
			}
		}
		byOthers = w.evidence.InstalledByOthers(evidence.AptHistory, w.began, installed)
	}
	for _, o := range seen {
		if ofPackage(o) {
			found[subject{o.Kind, o.Name}] = byOthers[o.Name] || !w.evidence.ManagesPackages()
		} else if ofAccount(o.Kind) && o.Anonymous {
			found[subject{o.Kind, o.Name}] = !w.evidence.NamesAccount(o.Name)
		}
	}
	return found
}

// loginFiles are the prefixes of the files that can break a login, besides those that decide
// access.
var loginFiles = []string{
	"/etc/profile", "/etc/bash", "/etc/environment", "/etc/shells", "/etc/login.defs", "/etc/ld.so.", "/etc/hosts",
	"/etc/fstab", "/etc/sysctl", "/etc/selinux/", "/etc/crypto-policies/", "/etc/krb5", "/etc/ldap", "/etc/alternatives/",
}

// mayLockOut reports whether a lockout revert restores a change even if it may be another's.
func mayLockOut(s subject) bool {
	breaksLogin := slices.ContainsFunc(loginFiles, func(prefix string) bool { return strings.HasPrefix(s.name, prefix) })
	return breaksLogin || s.name == "/etc" || resource.DecidesAccess(s.kind, s.name)
}

// addUnproven keeps the changes that were saved only for a lockout revert.
func (p *plan) addUnproven() {
	if p.host.Lockout {
		return
	}
	for s, chain := range p.sim.chains {
		i, ok := p.index[s]
		if !ok || !slices.ContainsFunc(chain, func(e *entry) bool { return e.Unproven }) {
			continue
		}
		if it := &p.host.Items[i]; !it.Done {
			it.Add(decide.Finding{Reason: unproven, Stays: true})
		}
	}
}
