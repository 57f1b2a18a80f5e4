package compile

import (
	"volant/controller/lang/playbook"
	"volant/internal/py"
)

// StartAt moves the cursor in front of the first step whose name matches
// pattern (--start-at-task: the name, or a shell pattern of it, with or
// without the role in front) and reports whether there is one. The Setup step
// still comes first; when the match is the first step of the play it must be
// run whatever gather_facts says, see ForcedSetup. Without a match the cursor is
// at its end: the play does nothing on the host.
func (c *Cursor) StartAt(pattern string) bool {
	try := c.Clone()
	steps := 0
	for {
		at := try.Clone()
		s := try.Take()
		if s == nil {
			*c = *try
			return false
		}
		if !s.Task.Implicit && startMatches(s.Task, pattern) {
			*c = *at
			if p := c.plan; p.Setup != nil && s != p.Setup {
				c.setup, c.forced = true, steps <= 1
			}
			return true
		}
		if !s.Task.Implicit || s.Task.Meta() != "flush_handlers" {
			steps++
		}
	}
}

// ForcedSetup reports whether the Setup step, which comes next, is to be run
// even if the play gathers no facts.
func (c *Cursor) ForcedSetup() bool { return c.setup && c.forced }

func startMatches(t *playbook.Task, pattern string) bool {
	name := t.RawName()
	title := t.Title(name, true)
	return name == pattern || name != "" && py.Fnmatch(pattern, name) || title == pattern || py.Fnmatch(pattern, title)
}
