package undo

import (
	"path/filepath"

	"volant/hostagent/undo/files"
	"volant/hostagent/undo/usage"
	"volant/wire"
)

// Bounds of the content that is searched for the names of other resources.
const (
	maxMentionFile  = 1 << 20
	maxMentionBytes = 16 << 20
	minMentionCost  = 4 << 10 // of each file, so that their number is bounded too
)

// readStart returns up to maxMentionFile bytes of a regular file, or none.
func readStart(name string) []byte { return usage.Head(name, maxMentionFile) }

// isLog reports whether a file is a log or cache. Those name files without needing them.
func isLog(name string) bool {
	dir := filepath.Base(filepath.Dir(name))
	return !within(name, "/etc") && (within(name, "/var/log") || within(name, "/var/cache") || filepath.Ext(name) == ".log" || dir == "log" || dir == "logs")
}

// isData reports whether a file is for a service to write: a log, or one outside /etc that the run left empty.
func (p *plan) isData(name string) bool {
	chain := p.sim.chains[subject{wire.ChangeFile, name}]
	if isLog(name) || len(chain) == 0 {
		return isLog(name)
	}
	left := chain[len(chain)-1].After
	return isRegular(left) && files.Size(left) == 0 && !within(name, "/etc")
}

// addLinks describes the links that the run pointed elsewhere. The new directory that one leads to
// goes out of use, so the files there depend on nothing.
func (p *plan) addLinks() {
	for i := range p.host.Items {
		it := &p.host.Items[i]
		first := p.sim.chains[subject{it.Kind, it.Name}][0]
		old := first.oldTarget()
		if old == "" || it.Absent || it.Done || it.Stays() {
			continue
		}
		if !first.Dangling && !first.Packaged && missing(old) && !p.changesPath(old) {
			it.Add(changedSince("its old target " + old + " no longer exists"))
			continue
		}
		if now, err := filepath.EvalSymlinks(it.Name); err == nil {
			if dir, ok := p.index[subject{wire.ChangeFile, now}]; ok && p.host.Items[dir].New && p.host.Items[dir].Dir {
				p.abandoned = append(p.abandoned, now)
			}
		}
	}
}

// changesPath reports whether the run changed a file or the way to it, so that it may exist after the undo.
func (p *plan) changesPath(path string) bool {
	for _, path := range []string{filepath.Clean(path), files.Resolve(path)} {
		for dir := path; len(dir) > 1; dir = filepath.Dir(dir) {
			for _, e := range p.sim.chains[subject{wire.ChangeFile, dir}] {
				if dir == path || !isDir(e.Before) || !isDir(e.After) {
					return true
				}
			}
			if len(p.sim.chains[subject{wire.ChangeMount, dir}])+len(p.sim.preview.others[subject{wire.ChangeFile, dir}]) > 0 {
				return true
			}
		}
	}
	return false
}
