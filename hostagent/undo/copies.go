package undo

import (
	"context"
	"path/filepath"
	"slices"
	"time"

	"volant/hostagent/undo/decide"
	"volant/hostagent/undo/files"
	"volant/hostagent/undo/usage"
	"volant/internal/lazyregexp"
	"volant/internal/mounts"
	"volant/wire"
)

// minPreservedAge is by how much the content of a file must be older than the file to show that it
// came from elsewhere, and not from a temporary file of the same command.
const minPreservedAge = 500 * time.Millisecond

var archiveSuffixes = []string{".bz2", ".gz", ".tar", ".tgz", ".xz", ".zip", ".zst"}

// keyName matches the names of files with secret keys. Data may have been encrypted with those.
var keyName = lazyregexp.New(`(^|[._-])(key|keyfile|passphrase|password|secret)(\.(bin|enc|hex|pem|txt))?$`)

// copySurvey is the part of a plan that follows the content of files which the run copied or moved.
type copySurvey struct{ *plan }

// addOnlyCopies keeps the files whose content would exist nowhere else after the undo. Saving them
// is not enough, since the store gives up old content.
func (p copySurvey) addOnlyCopies(ctx context.Context) {
	known := p.knownContent()
	lost := p.lostTrees()
	for it, chain := range p.undecided(wire.ChangeFile) {
		for _, e := range chain {
			if it.Absent || it.Stays() || !isRegular(e.After) || files.Size(e.After) == 0 {
				continue
			}

			switch {
			case e.CopyOf != "":
				if !p.sourceRemains(ctx, e, known) {
					keepOnlyCopy(it, "it is the only copy, since its source has changed or is gone")
				}
			case p.movedIn(ctx, e, known):
				p.keepMoved(it, e)
			case lastName(e) && !known[files.Digest(e.After)]:
				keepOnlyCopy(it, "it is the last name of a file that the run linked")
			case isGeneratedKey(it, e):
				keepOnlyCopy(it, "it may be the only copy of a key that a program generated")
			case it.New && e.step.time < lost && !within(it.Name, "/etc") && !p.caches[it.Name]:
				keepOnlyCopy(it, "it may be the only copy of part of a removed directory or archive that cannot be restored")
			}
		}
	}
}

// addBackups finds the new files with the old content of a file that cannot be restored.
func (p copySurvey) addBackups() {
	unsaved := map[int64][]*decide.Item{} // by the size of that content
	for i := range p.host.Items {
		it := &p.host.Items[i]
		if it.OldContent.Size > 0 && (it.Has(wire.CauseIrreversible) || it.Lost()) {
			unsaved[it.OldContent.Size] = append(unsaved[it.OldContent.Size], it)
		}
	}

	for it := range p.undecided(wire.ChangeFile) {
		copies := func(original *decide.Item) bool {
			old := original.OldContent.Digest
			return old == "" || it.Content.Digest == "" || old == it.Content.Digest // without a digest, the size has to suffice
		}
		if it.New && slices.ContainsFunc(unsaved[it.Content.Size], copies) {
			keepOnlyCopy(it, "it has the old content of a file that cannot be restored")
		}
	}
}

// isGeneratedKey reports whether a program wrote a new file that has the name of a secret key.
func isGeneratedKey(it *decide.Item, e *entry) bool {
	written := it.New && e.Observed && !it.Packaged && !e.Moved && !preservesTime(e)
	return written && !it.Keys && keyName.MatchString(filepath.Base(it.Name))
}

func keepOnlyCopy(it *decide.Item, why string) {
	if it.New {
		it.Add(decide.Note(why))
	} else { // the old content does not come back
		it.Add(decide.Irreversible(why))
	}
}

// knownContent returns the digests of what the run removed, and of what it wrote itself.
func (p copySurvey) knownContent() map[string]bool {
	known := map[string]bool{}
	for key, chain := range p.sim.chains {
		if key.kind != wire.ChangeFile {
			continue
		}

		known[files.Digest(chain[0].Before)] = true
		for _, e := range chain {
			if e.Moved || e.CopyOf != "" || preservesTime(e) || addsName(e) {
				break
			}
			known[files.Digest(e.After)] = true
		}
	}
	delete(known, "")
	return known
}

// sourceRemains reports whether the content of a copy is the run's own, or is at its source after
// the undo.
func (p copySurvey) sourceRemains(ctx context.Context, e *entry, known map[string]bool) bool {
	if mounts.Current().Holds(e.CopyOf) { // it cannot be examined without the risk of blocking
		return true
	}

	source := subject{wire.ChangeFile, e.CopyOf}
	i, changed := p.index[source]
	if !changed {
		return hasContentOf(ctx, e.CopyOf, e)
	}

	it := &p.host.Items[i]
	if it.Stays() && hasContentOf(ctx, e.CopyOf, e) {
		return true
	}
	if !it.New {
		return !it.Stays()
	}

	// The source was only a stop on the way.
	for _, earlier := range p.sim.chains[source] {
		if earlier.CopyOf != "" && earlier.step.time < e.step.time {
			return p.sourceRemains(ctx, earlier, known)
		}
		if earlier.Moved {
			return known[files.Digest(earlier.After)]
		}
	}
	return true
}

// hasContentOf reports whether a file has the content that a change left.
func hasContentOf(ctx context.Context, path string, e *entry) bool {
	if st := usage.Stat(path); st == nil || st.Size != files.Size(e.After) {
		return false
	}
	now, err := files.Kind{}.Read(ctx, path, nil)
	return err == nil && files.SameContent(now, e.After)
}

// preservesTime reports whether a program created a file with an older modification time, as mv
// does across file systems. Files from archives and packages have whole seconds.
func preservesTime(e *entry) bool {
	if !e.Observed || e.Before.Exists() || !isRegular(e.After) || files.Linked(e.After) {
		return false
	}

	modified, created := files.Times(e.After)
	if f, err := files.Find(e.Name); err == nil && !f.Born.IsZero() && f.Born.Before(created) {
		created = f.Born
	}
	return modified.Nanosecond() != 0 && created.Sub(modified) > minPreservedAge
}

// movedIn reports whether a program brought a file from a place to which it does not return.
func (p copySurvey) movedIn(ctx context.Context, e *entry, known map[string]bool) bool {
	if !e.Moved && !preservesTime(e) {
		return false
	}

	// The same command may have renamed and edited it.
	renamed := slices.ContainsFunc(e.step.entries, func(from *entry) bool {
		return from.Kind == wire.ChangeFile && from.Reversal != wire.ReversalNone && files.SameInode(from.Before, e.After)
	})
	if renamed || known[files.Digest(e.After)] {
		return false
	}
	return e.Moved || !p.hasTwin(ctx, e)
}

// hasTwin reports whether a file outside the run has the same content, as after cp -p.
func (p copySurvey) hasTwin(ctx context.Context, e *entry) bool {
	return slices.ContainsFunc(p.surroundings().files, func(path string) bool {
		dir, name := filepath.Split(path)
		ownDir, ownName := filepath.Split(e.Name)
		return (dir == ownDir || name == ownName) && hasContentOf(ctx, path, e)
	})
}

// keepMoved keeps a moved file, and the tree that came with it.
func (p copySurvey) keepMoved(it *decide.Item, e *entry) {
	const why = "a command moved it here, and it may be the only copy"
	keepOnlyCopy(it, why)

	top := ""
	for dir := filepath.Dir(e.Name); len(dir) > 1; dir = filepath.Dir(dir) {
		if chain := p.sim.chains[subject{wire.ChangeFile, dir}]; len(chain) > 0 && chain[0].step == e.step && !chain[0].Before.Exists() {
			top = dir
		}
	}
	if top == "" {
		return
	}
	for other, chain := range p.undecided(wire.ChangeFile) {
		if chain[0].step == e.step && within(other.Name, top) {
			keepOnlyCopy(other, why)
		}
	}
}

// addsName reports whether a change made a hard link.
func addsName(e *entry) bool { return !e.Before.Exists() && files.Linked(e.After) }

// lastName reports whether the other names of a hard link that the run made are gone.
func lastName(e *entry) bool {
	if !addsName(e) {
		return false
	}
	st := usage.Stat(e.Name)
	return st != nil && st.Nlink == 1
}

// lostTrees returns when the run last removed a directory or archive whose content is unknown and
// of which no copy is recorded, or 0. Any file that it created before may have come from there.
func (p copySurvey) lostTrees() (latest int64) {
	for _, it := range p.host.Items {
		if it.Origin != decide.ThisStore || !it.Lost() || isLog(it.Name) || usage.InRelease(it.Name) {
			continue
		}

		chain := p.sim.chains[subject{it.Kind, it.Name}]
		last := chain[len(chain)-1]
		unlisted := (last.Unknown && isDir(last.Before)) || slices.Contains(archiveSuffixes, filepath.Ext(it.Name))
		if unlisted && !last.Observed && !last.After.Exists() && !p.copiesFrom(it.Name) {
			latest = max(latest, last.step.time)
		}
	}
	return latest
}

// copiesFrom reports whether the run recorded a copy of a path or of a file below it.
func (p copySurvey) copiesFrom(path string) bool {
	return slices.ContainsFunc(p.sim.h.steps, func(s *step) bool {
		return slices.ContainsFunc(s.entries, func(e *entry) bool { return within(e.CopyOf, path) })
	})
}
