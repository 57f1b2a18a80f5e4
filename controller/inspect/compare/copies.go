package compare

import (
	"path/filepath"
	"slices"
	"strings"

	"volant/controller/project/lang/yaml"
	"volant/internal/py/value"
	"volant/internal/source"
)

// KindSource is the kind of a task whose text differs between an installed copy and the lock.
const KindSource = "source"

// maxTaskFile limits the size of a file whose tasks are aligned.
const maxTaskFile = 16 << 20

// copies are the directories of a role or collection whose installed content differs from the
// lock's.
type copies struct {
	installed, locked string
	files             map[string]*alignment // by their names in the directories
}

// alignment pairs the tasks of the two copies of a file.
type alignment struct {
	installed, locked []*writtenTask
	// identical says that the files have the same bytes, so that their lines correspond.
	identical bool
}

// writtenTask is a task in one copy of a file.
type writtenTask struct {
	line, column int
	name         string
	text         *value.Dict
	// other is the task of the other copy with the same text, or else the same name. It may be nil.
	other *writtenTask
}

// find returns the copies that have a file of the lock, and the file's name in them. s may be nil.
func (s *Sources) find(file string) (*copies, string) {
	if s == nil {
		return nil, ""
	}
	for _, c := range s.copies {
		if name, ok := strings.CutPrefix(file, c.locked+"/"); ok {
			return c, name
		}
	}
	return nil, ""
}

// relocate gives a record of ansible-playbook the position of the same task in the lock's copy. A
// task that this copy lacks gets its installed position, which no record of Volant has. s may be
// nil.
func (s *Sources) relocate(r *record) {
	if s == nil {
		return
	}
	r.locate(pathOf(s.paths.Replace(r.file), r.line, r.column))
	c, name := s.find(r.file)
	if c == nil || c.align(name).identical || slices.Contains(implicitActions, r.action) {
		return
	}
	for _, t := range c.align(name).installed {
		if t.line == r.line && t.column == r.column && t.other != nil {
			r.locate(pathOf(r.file, t.other.line, t.other.column))
			return
		}
	}
	r.file = filepath.Join(c.installed, name)
	r.place = "installed " + pathOf(r.file, r.line, r.column)
}

func (c *copies) align(name string) *alignment {
	if a := c.files[name]; a != nil {
		return a
	}
	installed, _ := source.Read(nil, filepath.Join(c.installed, name), maxTaskFile) // a missing file has no tasks
	locked, _ := source.Read(nil, filepath.Join(c.locked, name), maxTaskFile)
	a := &alignment{identical: len(locked) <= maxTaskFile && slices.Equal(installed, locked)}
	if !a.identical {
		a.installed, a.locked = readTasks(installed), readTasks(locked)
		a.pair(func(t *writtenTask) string { return value.Repr(t.text) })
		a.pair(func(t *writtenTask) string { return t.name })
	}
	c.files[name] = a
	return a
}

// pair joins the single tasks that have the same key, in their order.
func (a *alignment) pair(keyOf func(*writtenTask) string) {
	single := map[string][]*writtenTask{}
	for _, t := range a.locked {
		if t.other == nil {
			single[keyOf(t)] = append(single[keyOf(t)], t)
		}
	}
	for _, t := range a.installed {
		if k := keyOf(t); t.other == nil && len(single[k]) > 0 {
			t.other, single[k] = single[k][0], single[k][1:]
			t.other.other = t
		}
	}
}

// readTasks returns the tasks of a file of tasks, handlers or plays. An invalid file has none.
func readTasks(data []byte) (tasks []*writtenTask) {
	document, _ := yaml.Load(data, yaml.Options{File: "tasks", Duplicates: yaml.DuplicatesIgnore, NumberJSON: true})
	seen := map[*value.Dict]bool{} // aliases can repeat a mapping
	var walk func(v any)
	walk = func(v any) {
		entries, ok := v.(*value.List)
		if !ok {
			return
		}
		for _, item := range entries.Items {
			d, ok := item.(*value.Dict)
			if !ok || seen[d] || d.Len() == 0 {
				continue
			}
			seen[d] = true
			if !d.Has("block") && !d.Has("hosts") {
				tasks = append(tasks, &writtenTask{line: d.Pos().Line, column: d.Pos().Column, name: nameOf(d), text: d})
				continue
			}
			for _, section := range []string{"block", "rescue", "always", "pre_tasks", "tasks", "post_tasks", "handlers"} {
				walk(d.Lookup(section))
			}
		}
	}
	walk(document)
	return tasks
}

// nameOf returns the name of a task, or else its first key, which usually is its action.
func nameOf(task *value.Dict) string {
	if name, ok := task.Str("name"); ok {
		return name
	}
	first, _ := task.At(0)
	return value.Str(first)
}

// compareSources adds a difference for each task of a used file that the two copies do not share,
// unless the runs have found one there. Check mode does not reach or evaluate every task.
func (c *comparison) compareSources() {
	reported := map[Location]bool{}
	for _, d := range c.Differences {
		reported[Location{File: d.File, Line: d.Line, column: d.column}] = true
	}
	add := func(dir, name string, t *writtenTask, ansible, volant string) {
		at := Location{File: c.relative(filepath.Join(dir, name)), Line: t.line, column: t.column}
		if reported[at] {
			return
		}
		at.Task = c.Mask(t.name)
		c.Differences = append(c.Differences, Difference{
			Location: at, Kind: KindSource, Fields: []Field{{Name: KindSource, Ansible: ansible, Volant: volant}},
			signature: []acceptedField{{name: KindSource, ansible: ansible, volant: volant, count: 1}},
		})
	}
	done := map[string]bool{}
	for _, used := range c.Outline.tasks {
		pair, name := c.Input.Sources.find(used.file)
		if pair == nil || done[used.file] || !used.selected {
			continue
		}
		done[used.file] = true
		for _, t := range pair.align(name).locked {
			switch {
			case t.other == nil:
				add(pair.locked, name, t, "absent", "locked task")
			case !equal(t.text, t.other.text):
				add(pair.locked, name, t, "installed task", "locked task")
			}
		}
		for _, t := range pair.align(name).installed {
			if t.other == nil {
				add(pair.installed, name, t, "installed task", "absent")
			}
		}
	}
}
