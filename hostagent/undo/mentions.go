package undo

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"slices"

	"volant/hostagent/undo/decide"
	"volant/hostagent/undo/files"
	"volant/hostagent/undo/system"
	"volant/hostagent/undo/usage"
	"volant/wire"
)

// Bounds of the content that is searched for the names of other resources.
const (
	maxMentionFile  = 1 << 20
	maxMentionBytes = 16 << 20
	minMentionCost  = 4 << 10 // of each file, so that their number is bounded too

	// Configuration has its own bounds, so that a large release cannot displace it.
	maxConfigFile  = 16 << 20
	maxConfigBytes = 128 << 20
)

// readMentions reads what an item refers to, once. It reports whether that is anything.
func (p *plan) readMentions(ctx context.Context, i int) bool {
	it := &p.host.Items[i]
	if p.read[i] || it.Absent || it.Origin == decide.OtherStore {
		return false
	}
	p.read[i] = true
	switch {
	case it.Kind == wire.ChangeCrontab:
		var table bytes.Buffer
		_, _ = p.sim.kinds.of(&entry{Kind: it.Kind}).Read(ctx, it.Name, &table) // the simulation has the error
		it.Mentions = append(decide.Words(table.Bytes()), it.Name)
	case it.Kind != wire.ChangeFile || it.Dir || it.Cache || system.Owns(it.Name) || p.isData(it.Name):
	case it.Link:
		if target, err := os.Readlink(it.Name); err == nil && filepath.IsAbs(target) {
			it.Mentions = []string{target}
		} else if err == nil {
			it.Mentions = []string{filepath.Join(filepath.Dir(it.Name), target)}
		}
	case decide.IsConfig(it.Name):
		limit := max(min(maxConfigFile, maxConfigBytes-p.configRead), 0)
		content := usage.Head(it.Name, limit+1)
		p.configRead += max(int64(len(content)), minMentionCost)
		it.Mentions = decide.Words(content)
		it.Unread = int64(len(content)) > limit && bytes.IndexByte(content, 0) < 0
	case p.budget > 0:
		content := readStart(it.Name)
		p.budget -= max(int64(len(content)), minMentionCost)
		it.Mentions = decide.Words(content)
	}
	return len(it.Mentions) > 0 || it.Unread
}

// readStart returns up to maxMentionFile bytes of a regular file, or none.
func readStart(name string) []byte { return usage.Head(name, maxMentionFile) }

// addOldMentions reads what the files that would be restored refer to, if any file is lost.
func (p *plan) addOldMentions(ctx context.Context) {
	lost := map[string]bool{}
	for _, it := range p.host.Items {
		if it.Lost() {
			lost[filepath.Base(it.Name)] = true
		}
	}
	budget := maxMentionBytes
	for i := 0; i < len(p.host.Items) && len(lost) > 0 && budget > 0; i++ {
		it := &p.host.Items[i]
		if it.Origin != decide.ThisStore || it.Kind != wire.ChangeFile || it.New || it.Done || it.Obstacle != nil || isLog(it.Name) {
			continue
		}
		chain := p.sim.chains[subject{it.Kind, it.Name}]
		old, _ := p.oldContent(chain)
		budget -= max(len(old), minMentionCost)
		it.OldMentions = slices.DeleteFunc(append(decide.Words(old), chain[0].oldTarget()), func(word string) bool { return !lost[filepath.Base(word)] })
		if len(it.OldMentions) > 0 {
			p.readMentions(ctx, i)
		}
	}
}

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

// addLinks describes the links that the run pointed elsewhere. One whose old target is gone stays. If it is
// restored, the new directory that it leads to now is out of use, so the edits there need nothing.
func (p *plan) addLinks() {
	for i := range p.host.Items {
		it := &p.host.Items[i]
		first := p.sim.chains[subject{it.Kind, it.Name}][0]
		old := first.oldTarget()
		if old == "" || it.Absent || it.Done || it.Obstacle != nil {
			continue
		}
		if !first.Dangling && !first.Packaged && missing(old) && !p.changesPath(old) {
			it.Obstacle = &decide.Action{Status: wire.UndoConflict, Reason: "its old target " + old + " no longer exists"}
			continue
		}
		if now, err := filepath.EvalSymlinks(it.Name); err == nil {
			if dir, ok := p.index[subject{wire.ChangeFile, now}]; ok && p.host.Items[dir].New && p.host.Items[dir].Dir {
				p.abandoned = append(p.abandoned, now)
			}
		}
	}
	for i := range p.host.Items {
		if it := &p.host.Items[i]; it.Edited && slices.ContainsFunc(p.abandoned, func(dir string) bool { return within(it.Name, dir) }) {
			it.Edited, p.read[i] = false, true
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
