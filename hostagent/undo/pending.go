package undo

import (
	"context"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"volant/hostagent/baseline"
	"volant/hostagent/undo/decide"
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
		kept := s.plan.keeps(decide.Key{Kind: wire.ChangeFile, Name: target})
		if pending && !kept && !slices.Contains(edited, target) && len(edited) < maxPendingEdits {
			edited = append(edited, target)
		}
	}
	return edited
}

// isEnvironment reports whether systemd reads the variables of a service from a file.
func isEnvironment(v *system.ServiceStatus, file string) bool {
	return strings.Contains(v.Unit.Settings, file+" (ignore_errors")
}

// addPendingEdits finds the services whose restart or reload would load the edits of somebody else.
// If those keep one from starting, no put-back helps.
func (s *services) addPendingEdits(ctx context.Context) {
	actions, _ := s.actions(ctx)
	for _, a := range actions {
		v := baseline.Find(s.list, a.Name)
		var edited []string
		if a.Verb == verbReload {
			edited = s.pendingEdits(ctx, v, false)
		}
		if a.Verb == verbRestart {
			for _, other := range restartedWith(v, s.list) {
				edited = append(edited, s.pendingEdits(ctx, other, true)...)
			}
		}
		if len(edited) == 0 {
			continue
		}

		name := a.Name
		if s.plan.sim.hidesService(name) {
			name = "a service of a task with no_log"
		}
		for _, i := range s.reasonsToLoad(v) {
			s.plan.host.Items[i].Add(changedSince("the " + a.Verb + " of " + name + " would also load the later edit of " + edited[0]))
		}
	}
}

// reasonsToLoad returns the restored files of a service. If none is known, any restored item may be
// why the run restarted it, and the first one stands for all.
func (s *services) reasonsToLoad(v *system.ServiceStatus) []int {
	items := slices.DeleteFunc(s.restoredInputs(v), func(i int) bool { return s.plan.host.Items[i].Origin != decide.ThisStore })
	for i, action := range s.plan.decided.Items {
		if len(items) == 0 && action.Verb == decide.Restore && s.plan.host.Items[i].Origin == decide.ThisStore {
			items = []int{i}
		}
	}
	return items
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

// editTime returns when a regular file or the link to it was written, if that was after the run and
// the undo leaves both alone. Otherwise it returns the zero time.
func (s *services) editTime(file, target string) time.Time {
	link, st := usage.Stat(file), usage.Stat(target)
	if link == nil || st == nil || usage.IsDir(target) || s.plan.changedByRun(file) || s.plan.changedByRun(target) {
		return time.Time{}
	}

	changed := time.Unix(0, max(link.Mtim.Nano(), st.Mtim.Nano()))
	if !changed.After(s.ended) {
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
