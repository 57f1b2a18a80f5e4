package undo

import (
	"fmt"
	"path/filepath"

	"volant/hostagent/undo/decide"
	"volant/hostagent/undo/usage"
	"volant/wire"
)

// addUnlinkedData finds a data file that the run deleted or replaced while a process has the
// original open for writing. A restored copy would look like a repair, but would get none of those
// writes.
func (p dataSurvey) addUnlinkedData() {
	const format = "process %d still has the original open, so the saved copy may lack its data and would get no further writes; " +
		"export that data, stop the process, and undo again"

	var writers map[string]*usage.Process
	for it, chain := range p.undecided(wire.ChangeFile) {
		lostContent := isRegular(chain[0].Before) && rewrites(chain) && !it.Packaged
		if !lostContent || decide.IsConfig(it.Name) || isLog(it.Name) || usage.IsRuntime(it.Name) {
			continue
		}
		if writers == nil {
			writers = writersOfUnlinked(p.processes())
		}
		if len(writers) == 0 {
			return
		}

		if writer := writers[resolveParents(it.Name)]; writer != nil {
			it.Add(newerData(fmt.Sprintf(format, writer.PID)))
		}
	}
}

// writersOfUnlinked returns the processes by the former names of the files that they write.
func writersOfUnlinked(processes []usage.Process) map[string]*usage.Process {
	writers := map[string]*usage.Process{}
	for i := range processes {
		for _, name := range processes[i].Unlinked {
			writers[name] = &processes[i]
		}
	}
	return writers
}

// resolveParents follows the links in the directories of a path, as far as those exist.
func resolveParents(path string) string {
	dir := filepath.Dir(path)
	if dir != path && usage.Stat(dir) == nil {
		dir = resolveParents(dir)
	} else {
		dir, _ = usage.Follow(dir)
	}
	return filepath.Join(dir, filepath.Base(path))
}
