package plugins

import (
	"strings"

	"volant/controller/events"
	"volant/controller/lang/playbook"
	"volant/internal/py/value"
)

// play sends the start of a play, or of one batch of it.
func (c *Callbacks) play(p *events.Play) {
	source, ok := p.Source.(*playbook.Play)
	if !ok {
		return
	}
	if c.playing != source {
		c.playing = source
		c.plays++
	}
	c.tell("play", "", "play", c.playID(source), "name", p.Name, "hosts", hostsOf(p))
}

// define sends the description of an object once, and returns its number, or 0 for none.
func (c *Callbacks) define(thing any, kind string, pos value.Pos, kw playbook.Keywords, vars *value.Dict, more func() *value.Dict) int64 {
	if id, known := c.things[thing]; known {
		return id
	}
	about := more() // may describe others first
	id := int64(len(c.things)) + 1
	c.things[thing] = id
	raw := codec{raw: true}
	written := value.NewDict(len(kw))
	for _, s := range kw {
		name := s.Key.String()
		if s.Key == playbook.LoopWith {
			name = "loop_with"
		}
		if v, err := raw.encode(s.Value, 0); err == nil {
			written.Set(name, v)
		}
	}
	frame := value.DictOf("op", "define", "kind", kind, "id", id, "file", pos.File, "line", int64(pos.Line), "column", int64(pos.Column), "keywords", written)
	v, err := raw.encode(vars, 0)
	if err != nil || vars == nil {
		v = nil
	}
	frame.Set("vars", v)
	frame.Update(about)
	c.send(frame)
	return id
}

func (c *Callbacks) playID(p *playbook.Play) int64 {
	if p == nil {
		return 0
	}
	return c.define(p, "play", p.Pos, p.Keywords, p.Vars, func() *value.Dict {
		return value.DictOf("number", c.plays)
	})
}

func (c *Callbacks) roleID(r *playbook.Role) int64 {
	if r == nil {
		return 0
	}
	return c.define(r, "role", r.Pos, r.Keywords, r.Vars, func() *value.Dict {
		parents := &value.List{}
		for _, p := range r.Parents {
			parents.Items = append(parents.Items, c.roleID(p))
		}
		return value.DictOf("name", r.Name, "collection", r.Collection, "path", r.Path, "play", c.playID(r.Play), "parents", parents)
	})
}

func (c *Callbacks) parentID(p playbook.Parent) int64 {
	switch p := p.(type) {
	case *playbook.Block:
		if p == nil {
			return 0
		}
		return c.define(p, "block", p.Pos, p.Keywords, p.Vars, func() *value.Dict {
			return value.DictOf("parent", c.parentID(p.Parent), "play", c.playID(p.Play), "role", c.roleID(p.Role), "implicit", p.Implicit)
		})
	case *playbook.Task:
		if p != nil {
			return c.taskID(p)
		}
	}
	return 0
}

func (c *Callbacks) taskID(t *playbook.Task) int64 {
	return c.define(t, "task", t.Pos, t.Keywords, t.Vars, func() *value.Dict {
		include, role := "", ""
		switch t.Include {
		case playbook.IncludeTasks, playbook.ImportTasks:
			include = "tasks"
		case playbook.IncludeRole, playbook.ImportRole:
			include = "role"
			if t.RoleArgs != nil {
				role = value.Str(t.RoleArgs.Name)
			}
		case playbook.NotInclude:
		}
		args, err := codec{raw: true}.encode(t.Args, 0)
		if err != nil || t.Args == nil {
			args = value.NewDict(0)
		}
		resolved := strings.TrimPrefix(t.Resolved, "ansible.legacy.")
		var source any
		if t.Source != nil {
			source, _ = codec{raw: true}.encode(t.Source, 0) // else the keywords stand for it
		}
		return value.DictOf("source", source, "parent", c.parentID(t.Parent), "role", c.roleID(t.Role), "action", value.Str(t.Action), "resolved", resolved, "args", args,
			"implicit", t.Implicit, "include", include, "includes", role, "handler", t.Handler, "same", int64(t.ID)) //nolint:gosec // a count
	})
}

// task is the number of the task that an event is about.
func (c *Callbacks) task(source any) (int64, bool) {
	t, ok := source.(*playbook.Task)
	if !ok {
		return 0, false
	}
	return c.taskID(t), true
}
