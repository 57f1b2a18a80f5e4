package requests

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strings"

	"volant/controller/change"
	"volant/controller/report/record"
	"volant/controller/server/status/runindex"
	"volant/controller/server/storage/store"
	"volant/wire"
)

// declarativeModules leave a file in a state that their input determines.
var declarativeModules = []string{"blockinfile", "copy", "file", "ini_file", "lineinfile", "replace", "template"}

// serviceModules do the same for a unit.
var serviceModules = []string{"service", "systemd", "systemd_service"}

// isDetermined reports whether each run of an action with the same input has the result of a
// change of some kind.
func isDetermined(action string, kind wire.ChangeKind) bool {
	module := moduleOf(action)
	if slices.Contains(serviceModules, module) { // its files are the links that enable the unit
		return kind == wire.ChangeUnit || kind == wire.ChangeFile
	}
	return kind == wire.ChangeFile && slices.Contains(declarativeModules, module)
}

// ManagedFiles finds the changes of replaced runs that the release would have made too, as for a
// changed secret. A record does not name the files that were already right, but it has a digest of
// each task's arguments and content. Where a task writes a whole file, the content does not count,
// since the rollback has replaced or verified it. The zero value finds none.
type ManagedFiles struct {
	written  map[taskOnHost][]fileInput
	repeated map[hostInput]bool // has each written input; true if the rollback had it too
}

type taskOnHost struct{ run, host, path string }

type hostInput struct{ host, digest string }

// fileInput is the input of a task or an item that has changed a host. Both parts may be unknown.
type fileInput struct{ dest, digest string }

// ReadManagedFiles compares the records of replaced runs with those of a rollback. It skips records
// that are gone.
func ReadManagedFiles(ctx context.Context, h *runindex.History, replaced, rollback []string) (ManagedFiles, error) {
	m := ManagedFiles{written: map[taskOnHost][]fileInput{}, repeated: map[hostInput]bool{}}
	for _, run := range replaced {
		dir, err := h.Record(ctx, run)
		if errors.Is(err, store.ErrUnavailable) {
			return m, err
		}
		if err == nil {
			_, _ = dir.Each(run, func(t *record.TaskReport, r *record.Result) { m.addResult(run, t, r) }) // it may be gone
		}
	}

	for _, run := range rollback {
		report, err := h.Report(ctx, run)
		if errors.Is(err, store.ErrUnavailable) {
			return m, err
		}
		if err == nil && report.Hosts != nil {
			m.addRollback(report)
		}
	}
	return m, ctx.Err()
}

func (m ManagedFiles) addResult(run string, t *record.TaskReport, r *record.Result) {
	_, digest, hasDigest := strings.Cut(r.AppliedInput, "/")
	if !hasDigest || !isDetermined(t.Action, wire.ChangeFile) {
		return
	}

	var result struct{ Dest string }
	_ = json.Unmarshal(r.Result, &result) // without dest, all items of the task count
	key := taskOnHost{run, r.Host, t.Path}
	m.written[key] = append(m.written[key], fileInput{result.Dest, digest})
	m.repeated[hostInput{r.Host, digest}] = false
}

func (m ManagedFiles) addRollback(r *record.Report) {
	hosts := r.Hosts.Hosts
	for digest, members := range r.Inputs {
		for _, i := range record.Numbers(members, len(hosts)) {
			input := hostInput{hosts[i], digest}
			if _, isWritten := m.repeated[input]; isWritten {
				m.repeated[input] = true
			}
		}
	}
}

// isRepeated reports whether the rollback had each input with which a task may have changed a file.
func (m ManagedFiles) isRepeated(task taskOnHost, file string) bool {
	inputs := m.written[task]
	isNamed := slices.ContainsFunc(inputs, func(in fileInput) bool { return in.dest == file })
	differs := func(in fileInput) bool {
		return (!isNamed || in.dest == file) && !m.repeated[hostInput{task.host, in.digest}]
	}
	return len(inputs) > 0 && !slices.ContainsFunc(inputs, differs)
}

// Append appends the steps of a run on a host to its earlier result, without the changes that the
// release would have made too. One that replaces a whole file also drops the earlier changes of it.
func (m ManagedFiles) Append(earlier []change.Step, run, host string, steps []change.Step) []change.Step {
	for _, step := range steps {
		changes := step.Changes
		step.Changes = nil
		for _, c := range changes {
			replacesFile := c.After == "" || slices.Contains(wholeFileModules, moduleOf(step.Action))
			switch {
			case !isDetermined(step.Action, c.Kind) || !m.isRepeated(taskOnHost{run, host, step.Path}, c.Name):
				step.Changes = append(step.Changes, c)
			case replacesFile && c.Name != "":
				dropChangesOf(earlier, c.Name)
			}
		}
		earlier = append(earlier, step)
	}
	return earlier
}

func dropChangesOf(steps []change.Step, file string) {
	for i := range steps {
		steps[i].Changes = slices.DeleteFunc(steps[i].Changes, func(c wire.Change) bool { return c.Kind == wire.ChangeFile && c.Name == file })
	}
}

func moduleOf(action string) string { return action[strings.LastIndex(action, ".")+1:] }
