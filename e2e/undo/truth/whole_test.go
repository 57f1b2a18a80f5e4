package truth

import (
	"maps"
	"path"
	"slices"
	"strings"
)

// wantLeftAlone expects that a refusal has touched nothing, and that the scenario has its causes.
func (r *trial) wantLeftAlone(result report, after state) {
	if !maps.Equal(after.files, r.before.files) || after.stamps != r.before.stamps {
		r.T.Errorf("the host was left alone, so expected\n%s\n%v\ngot\n%s\n%v", r.before.stamps, r.before.files, after.stamps, after.files)
	}
	r.wantServices("after the refusal", after.answers, excuses{})
	r.wantOnlyCopies(after.files)

	if !overrideCommand.MatchString(result.text) {
		r.T.Fatal("expected the refusal to have the command that overrides it")
	}
	causes := r.causes(result)
	if len(causes) == 0 {
		r.T.Error("expected the refusal to name a cause and its item")
	}
	for _, cause := range causes {
		r.outcomes = append(r.outcomes, "cause: "+cause)
		if !r.mayHave(cause) {
			r.T.Errorf("expected no refusal for %q, since nothing of that kind has happened", cause)
		}
	}
}

// mayHave reports whether anything has happened that can be evidence for a cause.
func (r *trial) mayHave(cause string) bool {
	switch cause {
	case changedSince:
		return !maps.Equal(r.applied.files, r.before.files)
	case newerData:
		// A service that has its moved data open for writing may have rows that are not on disk.
		mayHoldRows := func(a *app) bool { return a.has("holds-rows") && a.done["data"] }
		// What a command has moved or given to another user does not return.
		displaces := func(line string) bool { return strings.HasPrefix(line, "mv ") || strings.HasPrefix(line, "chown ") }
		written := !maps.Equal(r.applied.files, r.before.files)
		return written || slices.ContainsFunc(r.apps, mayHoldRows) || slices.ContainsFunc(r.run.commandLines, displaces)
	case dependency:
		return slices.ContainsFunc(r.events, func(e event) bool { return e.writer == nil })
	case irreversible:
		return len(r.run.commandLines) > 0 || slices.ContainsFunc(r.keys(r.before.files), r.cannotBeReversed)
	}
	return false
}

// leftovers returns what the run has changed, and is not as it was before the run.
func (r *trial) leftovers(after snapshot) []string {
	return slices.DeleteFunc(r.keys(after), func(key string) bool {
		old := r.original.files[key]
		return old == r.applied.files[key] || old == after[key]
	})
}

// wantWholeOrNothing expects that an undo which has changed the host has restored all that the run
// recorded. It may leave only what the manual allows, and must list that.
func (r *trial) wantWholeOrNothing(result report, after snapshot) {
	if result.putBack || (result.kind == kindRevert && maps.Equal(after, r.before.files)) {
		return
	}

	unhealthy := slices.ContainsFunc(r.apps, func(a *app) bool { return a.broken })
	mayBeIrreversible := result.kind != kindUndo || unhealthy
	for _, key := range r.leftovers(after) {
		allowed := r.couldNotComeBack(key, after) || (mayBeIrreversible && r.cannotBeReversed(key))
		switch {
		case r.unrecorded(key):
		case !allowed:
			r.T.Errorf("expected the whole run or nothing to be undone, but the %s is %q instead of %q", key, after[key], r.original.files[key])
		case !r.lists(result, key):
			r.T.Errorf("expected the report to list the %s, which stays", key)
		}
	}

	for key, had := range r.before.files {
		edited := had != r.applied.files[key] && had != r.original.files[key]
		if edited && after[key] != had && result.kind == kindUndo {
			r.T.Errorf("expected only an override to replace the %s, which has changed since the run", key)
		}
	}
}

func nameOf(key string) string {
	_, name, _ := strings.Cut(key, " ")
	return name
}

func within(name, dir string) bool { return name == dir || strings.HasPrefix(name, dir+"/") }

// unrecorded reports whether a command of the run may have changed a file outside /etc.
func (r *trial) unrecorded(key string) bool {
	name := nameOf(key)
	if within(name, "/etc") {
		return false
	}
	words := strings.Fields(strings.Join(r.run.commandLines, " "))
	return slices.ContainsFunc(words, func(word string) bool {
		word = strings.TrimPrefix(word, ">")
		return path.IsAbs(word) && within(name, word)
	})
}

// cannotBeReversed reports whether a key belongs to a package that the run upgraded, or to a file
// that it moved and that is too large for the store.
func (r *trial) cannotBeReversed(key string) bool {
	name := nameOf(key)
	changed := r.original.files[key] != r.applied.files[key]
	return changed && slices.ContainsFunc(r.apps, func(a *app) bool {
		packaged := a.layout == inPackage && (key == "package "+a.name || name == a.program())
		return packaged || path.Base(name) == a.name+"-archive"
	})
}

// couldNotComeBack reports whether a key is something new that an undo leaves on purpose: a data
// directory, an only copy, a directory that is not empty, or an account that owns files.
func (r *trial) couldNotComeBack(key string, after snapshot) bool {
	if r.original.files[key] != "" {
		return false
	}

	name := nameOf(key)
	content := after["content "+name]
	copies := 0
	for other, state := range after {
		ownsFile := key == "user "+name && strings.HasPrefix(other, "owner ") && strings.HasPrefix(state, after[key]+":")
		if ownsFile || strings.HasPrefix(other, "content "+name+"/") {
			return true
		}
		if state == content {
			copies++
		}
	}

	isData := slices.ContainsFunc(r.apps, func(a *app) bool { return within(name, a.data) })
	return isData || (copies == 1 && slices.Contains(r.run.copies, name))
}

// lists reports whether a report names an item, its package or its directory.
func (r *trial) lists(result report, key string) bool {
	name := nameOf(key)
	if base := path.Base(name); r.original.files["package "+base] != "" && strings.Contains(result.text, "package "+base) {
		return true
	}
	for ; strings.Contains(name, r.prefix); name = path.Dir(name) {
		if strings.Contains(result.text, name) {
			return true
		}
	}
	return false
}
