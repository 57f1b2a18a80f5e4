package undo

import (
	"context"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"volant/hostagent/baseline"
	"volant/hostagent/undo/decide"
	"volant/hostagent/undo/resource"
	"volant/hostagent/undo/system"
	"volant/hostagent/undo/usage"
	"volant/wire"
)

// maxPendingEdits bounds the files that are named for one service.
const maxPendingEdits = 10

// pendingEdits returns the files that somebody changed after the run, that a running service has
// not loaded, and that its restart or else its reload would load.
func (s *services) pendingEdits(ctx context.Context, v *system.ServiceStatus, restarts bool) (edited []string) {
	if !v.Up() || !v.Unit.Resident || v.Unit.Started.IsZero() {
		return nil
	}

	var reloaded time.Time
	for _, file := range s.loadedFiles(v) {
		target, _ := usage.Follow(file)
		changed := s.editTime(file, target)
		if !changed.After(v.Unit.Started) {
			continue
		}

		onlyAtStart := isEnvironment(v, file) || decide.IsServiceFile(file) || !decide.IsConfig(file)
		if !onlyAtStart && reloaded.IsZero() {
			reloaded = s.lastLoad(ctx, v)
		}
		pending := (onlyAtStart && restarts) || (!onlyAtStart && changed.After(reloaded))
		if pending && !slices.Contains(edited, target) && len(edited) < maxPendingEdits {
			edited = append(edited, target)
		}
	}
	return edited
}

// isEnvironment reports whether systemd reads the variables of a service from a file.
func isEnvironment(v *system.ServiceStatus, file string) bool {
	return strings.Contains(v.Unit.Settings, file+" (ignore_errors")
}

// keepForPendingEdits keeps the files of a service whose restart would load edits of somebody else.
// If those keep it from starting, no put-back helps. A reload only makes the host mixed, since a
// service outlives one that fails.
func (s *services) keepForPendingEdits(ctx context.Context) {
	actions, _ := s.actions(ctx)
	for _, a := range actions {
		if a.Verb != verbRestart {
			continue
		}
		v := baseline.Find(s.list, a.Name)
		file := s.editLoadedByRestart(ctx, v)
		mayCauseLockout := file != "" && s.plan.host.Lockout && !s.servers()[v.Name]
		if file == "" || mayCauseLockout {
			continue
		}

		s.keepInputs(ctx, v, "a restart of its service would load the later edit of "+file)
		if left, _ := s.actions(ctx); hasAction(left, v.Name, verbRestart) {
			s.withholdRestart(ctx, v, "a restart would load the later edit of "+file)
		}
	}
	s.keepForLoadedEdits(ctx, actions)
}

// keepForLoadedEdits makes a lockout revert keep the files of a server whose other files were
// edited after the run. The edit may need them, and a revert puts nothing back if the server fails.
func (s *services) keepForLoadedEdits(ctx context.Context, actions []serviceAction) {
	p := s.plan
	if !p.host.Lockout || !p.sim.opt.Applications.haveOtherCause(p.host.Items) {
		return
	}

	servers := s.servers()
	for _, a := range actions {
		v := baseline.Find(s.list, a.Name)
		if !a.loads() || !servers[v.Name] || isAccessService(v.Name) {
			continue
		}
		for _, file := range s.loadedFiles(v) {
			if target, _ := usage.Follow(file); !s.editTime(file, target).IsZero() {
				s.keepInputs(ctx, v, "the later edit of "+target+" may need it")
				break
			}
		}
	}
}

// editLoadedByRestart returns a pending edit of a service, or of one that systemd restarts with it.
// It returns "" if there is none.
func (s *services) editLoadedByRestart(ctx context.Context, v *system.ServiceStatus) string {
	for _, other := range restartedWith(v, s.list) {
		if edited := s.pendingEdits(ctx, other, true); len(edited) > 0 {
			return edited[0]
		}
	}
	return ""
}

// restartedWith returns a service and those that systemd restarts with it.
func restartedWith(v *system.ServiceStatus, all []system.ServiceStatus) []*system.ServiceStatus {
	restarted := []*system.ServiceStatus{v}
	for at := 0; at < len(restarted); at++ {
		next := restarted[at]
		for i := range all {
			other := &all[i]
			if other.Up() && slices.ContainsFunc(other.Unit.StopsWith(), next.Is) && !slices.Contains(restarted, other) {
				restarted = append(restarted, other)
			}
		}
	}
	return restarted
}

// withholdRestart has the undo report a service instead of restarting it. That is for files that
// cannot be kept, such as those of access or of another store.
func (s *services) withholdRestart(ctx context.Context, v *system.ServiceStatus, reason string) {
	for i := range s.plan.host.Restarts {
		if r := &s.plan.host.Restarts[i]; r.Kind != wire.ChangeReload && v.Is(r.Name) {
			r.Due = false
			r.Idle = reason
		}
	}
	s.added = append(s.added, serviceAction{Name: v.Name, Verb: verbReport, Added: true, Reason: stillRuns + reason})
	s.plan.decide(ctx)
}

// keepInputs makes conflicts of the files of a service, so that it is not restarted.
func (s *services) keepInputs(ctx context.Context, v *system.ServiceStatus, reason string) {
	for _, i := range s.restoredInputs(v) {
		it := &s.plan.host.Items[i]
		ofAccess := resource.DecidesAccess(it.Kind, it.Name) || (s.plan.host.Lockout && it.Access)
		if it.Origin == decide.ThisStore && !ofAccess {
			keepForData(it, "", reason)
		}
	}
	s.plan.decide(ctx)
}

// editTime returns when a regular file or the link to it was written, if that was after the run and
// the undo leaves both alone. Otherwise it returns the zero time.
func (s *services) editTime(file, target string) time.Time {
	link, st := usage.Stat(file), usage.Stat(target)
	if link == nil || st == nil || usage.IsDir(target) || s.plan.changedByRun(file) || s.plan.changedByRun(target) {
		return time.Time{}
	}

	changed := time.Unix(0, max(link.Mtim.Nano(), st.Mtim.Nano()))
	steps := s.plan.sim.h.steps
	if changed.UnixNano() <= steps[len(steps)-1].time {
		return time.Time{}
	}
	return changed
}

// lastLoad returns when a service last started or is known to have reloaded.
func (s *services) lastLoad(ctx context.Context, v *system.ServiceStatus) time.Time {
	times := []time.Time{v.Unit.Started}
	for changed, later := range s.later() {
		if changed.kind == wire.ChangeReload && v.Is(changed.name) {
			times = append(times, time.Unix(0, later.time))
		}
	}
	if v.Unit.CanReload {
		times = append(times, system.LastReload(ctx, v.Name))
	}
	return slices.MaxFunc(times, time.Time.Compare)
}

// loadedFiles returns the configuration and the scripts that a service loads. Other files in its
// directories, such as notes, backups and sites that are not enabled, are left out.
func (s *services) loadedFiles(v *system.ServiceStatus) []string {
	inputs := s.inputsOf(v)
	list := slices.DeleteFunc(slices.Clone(inputs.Programs), func(program string) bool {
		return within(program, "/bin") || within(program, "/sbin") || (within(program, "/usr") && !within(program, "/usr/local"))
	})
	for _, word := range append(decide.Words([]byte(v.Unit.Settings)), v.Unit.File) {
		if filepath.IsAbs(word) && decide.IsConfig(word) {
			list = append(list, word)
		}
	}

	for _, found := range s.plan.services() {
		if found.Name != decide.UnitName(v.Name) {
			continue
		}
		for _, file := range found.SortedPaths() {
			named := len(found.NamedIn[file]) > 0 && decide.IsConfig(file)
			written := slices.ContainsFunc(found.Processes, func(p usage.Process) bool { return slices.Contains(p.Writes, file) })
			if (named || isIncluded(file)) && !written && inputs.Has(file) {
				list = append(list, file)
			}
		}
	}
	return list
}

// isIncluded reports whether the name of a file in a service's directory says that it is loaded.
func isIncluded(file string) bool {
	dir := filepath.Base(filepath.Dir(file))
	if !strings.Contains(file, "/etc/") || strings.HasSuffix(dir, "-available") {
		return false
	}
	return strings.HasSuffix(dir, "-enabled") || decide.IsConfig(filepath.Base(file))
}

// sideEffects returns what the undo's restarts and reloads do or leave besides loading the restored
// files, and the tables that those may not fit. Each makes the host mixed.
func (t *transaction) sideEffects(ctx context.Context) (list []*entry) {
	if t.req.Lockout {
		return nil
	}

	for _, a := range t.Actions {
		superseded := a.Verb == verbReload && t.does(a.Name, verbRestart)
		if (a.Verb != verbRestart && a.Verb != verbReload) || superseded {
			continue
		}

		v := baseline.Find(t.services.list, a.Name)
		add := func(name, note string) {
			private := t.serviceEntry(a.kind(), a.Name).Private
			if private {
				note = "it concerns a service of a task with no_log"
			}
			list = append(list, &entry{Kind: wire.ChangeExternal, Name: name, Reversal: wire.ReversalNone, Private: private, Note: note})
		}
		for _, file := range t.services.pendingEdits(ctx, v, a.Verb == verbRestart) {
			add("later edit of "+file, "the service "+a.Name+" had not loaded it, so the undo's "+a.Verb+" puts it into effect")
		}
		if a.Verb == verbRestart && hasRuntimeSettings(ctx, v) {
			add("runtime settings of the service "+a.Name, "the restart discards what was set only with CONFIG SET")
		}
		if t.services.becameReplica(v) {
			add("earlier data of the service "+a.Name, "the run made it a replica, so it has the data of that primary")
		}
	}
	return append(list, changedSchemas(t.plan)...)
}
