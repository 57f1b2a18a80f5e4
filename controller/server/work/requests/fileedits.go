package requests

import (
	"slices"

	"volant/controller/change"
	"volant/wire"
)

// wholeFileModules write all of a file. Others, such as lineinfile, may keep earlier edits.
// Programs count too, since EffectsOf names their tasks.
var wholeFileModules = []string{"assemble", "copy", "get_url", "template", "unarchive", "command", "script", "shell"}

// fileEdits is what some steps have done to one file.
type fileEdits struct {
	before, after string // as in wire.Change
	tasks         map[string]bool
	replaced      bool // one has written or removed all of it
}

// editsOf returns the edits of each file, by its name in EffectsOf.
func editsOf(steps []change.Step) map[string]*fileEdits {
	byFile := map[string]*fileEdits{}
	for _, step := range steps {
		module := moduleOf(step.Action)
		for _, c := range step.Changes {
			if c.Kind != wire.ChangeFile {
				continue
			}
			name := effectName(c)
			if byFile[name] == nil {
				byFile[name] = &fileEdits{before: c.Before, tasks: map[string]bool{}}
			}

			edits := byFile[name]
			edits.after = c.After
			edits.tasks[step.Task] = true
			isWhole := c.Before == "" || c.After == "" || slices.Contains(wholeFileModules, module)
			edits.replaced = edits.replaced || isWhole
		}
	}
	return byFile
}

// reverse reports whether the edits have replaced the file, or have repeated each task of earlier
// ones and brought back its size and attributes.
func (e *fileEdits) reverse(earlier *fileEdits) bool {
	if e.replaced {
		return true
	}
	for task := range earlier.tasks {
		if !e.tasks[task] {
			return false
		}
	}
	return earlier.before == "" || e.after == earlier.before
}
