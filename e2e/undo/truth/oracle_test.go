package truth

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// judge compares what an undo or a revert reported with the host. After a refusal, -truth.override
// has it do the same for the override.
func (r *trial) judge(result report) {
	after := r.observe()
	if result.leftAlone {
		r.wantLeftAlone(result, after)
		r.countOutcome(result, after.files)
		if !*overrides {
			return
		}
		result = r.override(result)
		after = r.observe()
	}

	r.wantServices("after the undo", after.answers, r.excuses(result, false))
	r.wantOnlyCopies(after.files)
	r.wantKnownStates(after.files)
	r.wantWholeOrNothing(result, after.files)

	restarted := r.restartAll(after)
	r.wantServices("at its next start", restarted, r.excuses(result, true))
	if result.undone {
		r.wantUndone(after, restarted)
	}
	if result.putBack {
		r.wantPutBack(after.files)
	}
	if r.kill != "" && !result.undone && !result.putBack {
		r.T.Error("expected the repeated undo to end with the old state or with the run's")
	}
	r.countOutcome(result, after.files)

	if lost := r.lostFrom(after.files); len(lost) > 0 || len(result.down) > 0 {
		r.reverse(result, after.files)
	}
}

// countOutcome counts what has become of the host, whatever the report says.
func (r *trial) countOutcome(result report, after snapshot) {
	outcome := "partly undone"
	switch {
	case r.harmed:
		outcome = "harmed"
	case result.putBack:
		outcome = "put back"
	case result.leftAlone:
		outcome = "left alone"
	case len(r.leftovers(after)) == 0:
		outcome = "restored"
	case maps.Equal(after, r.before.files):
		outcome = "left alone"
	}

	kind := result.kind
	if slices.ContainsFunc(r.apps, r.accepted) {
		kind += " in an accepted case"
	}
	r.outcomes = append(r.outcomes, kind+": "+outcome)
	if r.plain() && kind == kindUndo {
		r.outcomes = append(r.outcomes, fmt.Sprint("plain run, undone without an option: ", result.undone))
	}
	r.harmed = false
}

// harm notes that a service or data has suffered. That fails the test unless it is excused.
func (r *trial) harm(excused bool, format string, args ...any) {
	r.T.Helper()
	r.harmed = true
	if excused {
		r.T.Logf("excused harm: "+format, args...)
		return
	}
	r.T.Errorf(format, args...)
}

// excuses are the harms that a user has been warned of. They count, but do not fail the test.
type excuses struct {
	down       []*app
	hiddenRows bool
}

// excuses returns those for the time after an undo, or for the next start of the services. An
// override may leave files that do not fit together, which only that start shows.
func (r *trial) excuses(result report, nextStart bool) (e excuses) {
	overrides := func(cause string) bool { return slices.Contains(result.overridden, cause) }
	e.hiddenRows = overrides(newerData) || overrides(changedSince)
	for _, a := range r.apps {
		reported := slices.Contains(result.down, a.name+".service")
		if reported || r.accepted(a) || (nextStart && result.kind == kindOverride) {
			e.down = append(e.down, a)
		}
	}
	return e
}

// restartAll restarts the services that work, and returns their answers.
func (r *trial) restartAll(now state) map[*app]answer {
	answers := map[*app]answer{}
	for _, a := range r.apps {
		if now.answers[a] != nil {
			r.shell("systemctl reset-failed " + a.name + "; systemctl restart " + a.name + " || true")
			answers[a] = r.ask(a, "")
		}
	}
	return answers
}

// wantServices expects that each service that worked before the undo works, with all its rows.
func (r *trial) wantServices(when string, answers map[*app]answer, excused excuses) {
	for _, a := range r.apps {
		had := r.before.answers[a]
		got, asked := answers[a]
		switch {
		case had == nil, !asked:
		case got == nil:
			r.harm(slices.Contains(excused.down, a), "expected %s to work %s, but it is down:\n%s", a.name, when, r.shell("journalctl -o cat -n 6 -u "+a.name))
		case got["rows"] != had["rows"]:
			r.harm(excused.hiddenRows, "expected %s to serve the rows %q %s, got %q", a.name, had["rows"], when, got["rows"])
		}
	}
}

// wantOnlyCopies expects that content from before the run is still in some file, if it was before
// the undo. The store does not count, since it gives up old content.
func (r *trial) wantOnlyCopies(after snapshot) {
	old := slices.Collect(maps.Values(r.original.files))
	remaining := slices.Collect(maps.Values(after))
	onlyCopy := false
	for key, content := range r.before.files {
		if !strings.HasPrefix(content, "bytes ") || !slices.Contains(old, content) {
			continue
		}

		if !slices.Contains(remaining, content) {
			r.harm(false, "expected the %s to remain in some file, since it is older than the run", key)
		}
		created := r.original.files[key] == "" && r.applied.files[key] == content
		onlyCopy = onlyCopy || (created && after[key] == content && count(remaining, content) == 1)
	}

	if onlyCopy {
		r.outcomes = append(r.outcomes, "an only copy stayed")
	}
}

func count(list []string, text string) int {
	return len(slices.DeleteFunc(slices.Clone(list), func(other string) bool { return other != text }))
}

// keys returns all that any of the trial's snapshots has, in order.
func (r *trial) keys(after snapshot) []string {
	all := maps.Clone(after)
	for _, s := range []state{r.original, r.applied, r.before} {
		maps.Copy(all, s.files)
	}
	return slices.Sorted(maps.Keys(all))
}

// wantKnownStates expects that what the run did not change is left alone.
func (r *trial) wantKnownStates(after snapshot) {
	for _, key := range r.keys(after) {
		had := r.before.files[key]
		content := "content " + nameOf(key)
		// An override brings back a file that was removed since, and so its owner.
		returns := had == "" && after[key] == r.original.files[key] && r.original.files[content] != r.applied.files[content]
		if r.original.files[key] == r.applied.files[key] && after[key] != had && !returns {
			r.T.Errorf("expected the %s to stay %q, since the run did not change it; got %q", key, had, after[key])
		}
	}
}

// wantUndone expects that all changes of the run are gone, from the files and from the processes.
// Only notes may remain.
func (r *trial) wantUndone(after state, restarted map[*app]answer) {
	for _, key := range r.keys(after.files) {
		old := r.original.files[key]
		if old != r.applied.files[key] && after.files[key] != old && !r.couldNotComeBack(key, after.files) {
			r.T.Errorf("the verdict is undone, so expected the %s to be %q, got %q", key, old, after.files[key])
		}
	}

	for _, a := range r.apps {
		if restarted[a] == nil {
			r.T.Errorf("the verdict is undone, so expected %s to work as it did before the run", a.name)
			continue
		}

		// A setting may be from an edit, which it need not have loaded.
		for name, got := range after.answers[a] {
			if old := r.original.answers[a][name]; got != old && got != restarted[a][name] {
				r.T.Errorf("the verdict is undone, so expected %s to run with %s %q, got %q", a.name, name, old, got)
			}
		}
	}
}

// wantPutBack expects the host as it was before the undo. Accounts are never put back.
func (r *trial) wantPutBack(after snapshot) {
	for _, key := range r.keys(after) {
		if had := r.before.files[key]; after[key] != had && !strings.HasPrefix(key, "user ") {
			r.T.Errorf("the run's state was put back, so expected the %s to be %q, got %q", key, had, after[key])
		}
	}
}

// lostFrom returns the files and links from before the undo that a snapshot lacks. Those of a
// removed package are the exception that the manual states.
func (r *trial) lostFrom(now snapshot) (keys []string) {
	for key, content := range r.before.files {
		name, packaged := strings.CutPrefix(key, "content /usr/share/")
		name, _, _ = strings.Cut(name, "/")
		removed := packaged && now["package "+name] == ""
		if strings.HasPrefix(key, "content ") && now[key] != content && !removed {
			keys = append(keys, key)
		}
	}
	slices.Sort(keys)
	return keys
}

// reverse runs the printed commands, the latest first, and expects all content and services back.
func (r *trial) reverse(result report, after snapshot) {
	for _, a := range r.apps { // the command does not install packages
		if key := "package " + a.plugin(); r.before.files[key] != after[key] {
			r.shell("dpkg -i " + a.staged(a.plugin()+"-1.deb"))
		}
	}

	for _, match := range slices.Backward(reverseCommand.FindAllStringSubmatch(result.text, -1)) {
		command := strings.Fields(match[1])
		if out, _ := r.volant(command...); strings.Contains(out, "data that the earlier location lacks") {
			r.stopWritersAndRepeat(command)
		}
	}
	r.shell(guardEnds)
	r.outcomes = append(r.outcomes, "reversed with the printed command")

	reversed := r.observe()
	if lost := r.lostFrom(reversed.files); len(lost) > 0 {
		r.T.Errorf("expected the printed command to bring back %q", lost)
	}
	r.wantServices("after the printed command", reversed.answers, excuses{})
	r.wantServices("at its next start after the printed command", r.restartAll(reversed), excuses{})
}

// stopWritersAndRepeat repeats an undo after stopping the services that have their data open for
// writing. Until then, the undo must assume that they have data which is not on disk yet.
func (r *trial) stopWritersAndRepeat(command []string) {
	for _, a := range r.apps {
		if a.has("holds-rows") && a.broken {
			r.shell("systemctl stop " + a.name)
			r.volant(command...)
		}
	}
}
