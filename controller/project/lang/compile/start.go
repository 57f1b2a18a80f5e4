package compile

import (
	"slices"

	"volant/controller/project/compat"
	"volant/controller/project/lang/playbook"
	"volant/internal/py"
)

// StartAt moves the cursor in front of the first step whose name matches
// pattern (--start-at-task: the name, or a shell pattern of it, with or
// without the role in front) and reports whether there is one. The Setup and Validate
// steps still come first; when the match is the first task of the play, facts are
// gathered whatever gather_facts says. Without a match the cursor is
// at its end: the play does nothing on the host.
func (c *Cursor) StartAt(pattern string) (bool, error) {
	p := c.plan
	try := c.Clone()
	steps := 0
	for {
		at := try.Clone()
		s := try.Take()
		if s == nil {
			*c = *try
			return false, nil
		}
		if s.Task.Implicit || !startMatches(s.Task, pattern) {
			if !s.Task.Implicit || s.Task.Meta() != "flush_handlers" {
				steps++
			}
			continue
		}
		if s == p.Setup || s == p.Validate {
			return true, nil
		}
		keepsSetup := p.loader.Behavior.Has(compat.StartAtTaskKeepsSetup)
		if p.Setup != nil && steps <= 1 && keepsSetup {
			return true, p.repeatSetup()
		}
		*c = *at
		c.first = slices.DeleteFunc([]*Step{p.Setup, p.Validate}, func(s *Step) bool { return s == nil })
		c.forced = steps <= 1
		return true, nil
	}
}

// repeatSetup adds what ansible-core runs before the first task of a play when it starts
// there: it gathers facts, for the second time if the play gathers them, and validates
// against an empty argument spec.
func (p *Plan) repeatSetup() error {
	if p.repeated {
		return nil
	}
	p.repeated = true
	at := p.Setup.Span.end
	if _, err := p.implied(&at, p.gatherTask()); err != nil {
		return err
	}
	_, err := p.implied(&at, p.loader.ValidationTask(nil))
	return err
}

// ForcedSetup reports whether the Setup step, which comes next, is to be run
// even if the play gathers no facts.
func (c *Cursor) ForcedSetup() bool { return len(c.first) > 0 && c.forced }

func startMatches(t *playbook.Task, pattern string) bool {
	name := t.RawName()
	title := t.Title(name, true)
	return name == pattern || name != "" && py.Fnmatch(pattern, name) || title == pattern || py.Fnmatch(pattern, title)
}
