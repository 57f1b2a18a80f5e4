package undo

import (
	"context"
	"io/fs"
	"path/filepath"

	"volant/hostagent/undo/decide"
	"volant/hostagent/undo/files"
	"volant/hostagent/undo/usage"
	"volant/wire"
)

// addRenamed makes new configuration a conflict if it is still in effect under another name, in the
// same directory and with the same extension. It keeps the new files that it names.
func addRenamed(ctx context.Context, p *plan) {
	byDir := map[string]map[decide.Content][]string{}
	for i := range len(p.host.Items) {
		it := &p.host.Items[i]
		vanished := it.Kind == wire.ChangeFile && it.Origin == decide.ThisStore && it.New && it.Absent
		if !vanished || it.Packaged || it.Content.Size <= 0 || it.Content.Digest == "" || !decide.IsConfig(it.Name) {
			continue
		}

		dir := filepath.Dir(it.Name)
		if byDir[dir] == nil {
			byDir[dir] = renamedFiles(ctx, p, p.sim.chains[subject{it.Kind, it.Name}][0])
		}
		for _, file := range byDir[dir][it.Content] {
			if filepath.Ext(file) != filepath.Ext(it.Name) {
				continue
			}
			it.Obstacle = &decide.Action{Status: wire.UndoConflict, Reason: "it seems to have been renamed to " + file}
			it.Done, it.Binds = false, true
			p.addReference(decide.Item{Key: decide.Key{Kind: wire.ChangeFile, Name: file}}, decide.Words(readStart(file)))
			break
		}
	}
}

// renamedFiles returns the files beside that of an entry that may have been renamed since, by their
// content. Renaming changes the status of a file, but not its modification time.
func renamedFiles(ctx context.Context, p *plan, e *entry) map[decide.Content][]string {
	found := map[decide.Content][]string{}
	usage.Walk(ctx, filepath.Dir(e.Name), 1, maxSearchEntries, func(file string, d fs.DirEntry) bool {
		st := usage.Stat(file)
		renamed := st != nil && st.Ctim != st.Mtim && st.Ctim.Nano() > e.step.time
		if !renamed || !d.Type().IsRegular() || st.Size > maxMentionFile || p.changedByRun(file) {
			return false
		}
		if now, err := p.sim.kinds.of(e).Read(ctx, file, nil); err == nil && files.Digest(now) != "" {
			found[contentOf(now)] = append(found[contentOf(now)], file)
		}
		return false
	})
	return found
}
