package plugins

import (
	"cmp"
	"slices"
	"strings"

	"volant/controller/project/lang/playbook"
	"volant/controller/project/usererr"
	"volant/controller/report/events"
	"volant/internal/py/pyjson"
	"volant/internal/py/value"
)

// Event implements events.Callback. It encodes the event at once, since its content may change
// afterward.
func (c *Callbacks) Event(e events.Event) {
	defer c.measure().End()
	switch e := e.(type) {
	case events.PlaybookStart:
		c.tell("start", "", "path", e.Path)
		c.sync(e)
	case events.PlayStart:
		c.play(e.Play)
		c.sync(e)
	case events.NoHostsMatched:
		c.tell("plain", "v2_playbook_on_no_hosts_matched", "method", "v2_playbook_on_no_hosts_matched")
	case events.NoHostsRemaining:
		c.tell("plain", "v2_playbook_on_no_hosts_remaining", "method", "v2_playbook_on_no_hosts_remaining")
	case events.TaskStart:
		if id, ok := c.task(e.Task.Source); ok {
			c.tell("task", "", "task", id, "name", nameOf(e.Task))
			c.sync(e)
		}
	case events.ImplicitStart:
		if c.loaded() && !c.methods["wants_implicit_tasks"] {
			return
		}
		if id, ok := c.task(e.Task.Source); ok { // ansible-core passes it only to the callbacks that want it
			c.tell("task", "", "task", id, "name", nameOf(e.Task))
		}
	case events.HostStart:
		if id, ok := c.task(e.Task.Source); ok {
			c.tell("host", "v2_runner_on_start", "task", id, "host", e.Host)
		}
	case events.Include:
		c.sendRoles(e.Play)
		if e.Task == nil {
			return
		}
		if id, ok := c.task(e.Task.Source); ok {
			c.tell("include", "v2_playbook_on_include", "task", id, "file", e.File, "hosts", value.Strings(e.Hosts...), "vars", cmp.Or(e.Vars, value.NewDict(0)))
		}
	case events.Notify:
		if id, ok := c.task(e.Source); ok {
			c.tell("notify", "", "task", id, "host", e.Host)
		}
	case events.VarsPrompt:
		entry := e.Entry
		if entry == nil {
			entry = value.NewDict(0)
		}
		is := func(key string) bool { b, _ := playbook.ToBool(entry.Lookup(key)); return b }
		c.tell("prompt", "v2_playbook_on_vars_prompt", "name", e.Name, "prompt", e.Prompt, "private", e.Private, "entry", entry,
			"confirm", is("confirm"), "unsafe", is("unsafe"))
	case events.StatsReady:
		c.tell("stats", "v2_playbook_on_stats", "stats", statsOf(e.Stats))
	default:
		c.result(e)
	}
}

// result sends an event that has a result.
func (c *Callbacks) result(e events.Event) {
	switch e := e.(type) {
	case events.Item:
		method := "v2_runner_item_on_ok"
		switch e.Status {
		case events.Failed, events.Unreachable:
			method = "v2_runner_item_on_failed"
		case events.Skipped:
			method = "v2_runner_item_on_skipped"
		case events.OK:
		}
		c.outcome("result", method, e.Host, e.Task, e.Outcome)
	case events.FileDiff:
		c.outcome("result", "v2_on_file_diff", e.Host, e.Task, e.Outcome)
	case events.Retry:
		c.outcome("result", "v2_runner_retry", e.Host, e.Task, e.Outcome)
	case events.AsyncPoll:
		c.outcome("poll", "v2_runner_on_async_poll", e.Host, e.Task, e.Outcome)
	case events.AsyncOK:
		c.outcome("result", "v2_runner_on_async_ok", e.Host, e.Task, e.Outcome)
	case events.AsyncFailed:
		c.outcome("result", "v2_runner_on_async_failed", e.Host, e.Task, e.Outcome)
	case events.Result:
		switch e.Status {
		case events.Failed:
			c.outcome("result", "v2_runner_on_failed", e.Host, e.Task, e.Outcome, "final", true, "ignored", e.IgnoreErrors)
		case events.Unreachable:
			c.outcome("result", "v2_runner_on_unreachable", e.Host, e.Task, e.Outcome, "final", true)
		case events.Skipped:
			c.outcome("result", "v2_runner_on_skipped", e.Host, e.Task, e.Outcome, "final", true)
		case events.OK:
			c.outcome("result", "v2_runner_on_ok", e.Host, e.Task, e.Outcome, "final", true)
		}
	}
}

// wants reports whether a callback has the method, or may have it.
func (c *Callbacks) wants(method string) bool {
	return method == "" || !c.loaded() || c.methods[method] || c.methods["v2_on_any"]
}

// tell sends an event, unless no callback has the method for it.
func (c *Callbacks) tell(op, method string, more ...any) {
	if !c.wants(method) {
		return
	}
	c.send(value.DictOf(append([]any{"op", op}, more...)...))
}

func (c *Callbacks) send(frame *value.Dict) {
	c.sendSecrets()
	data, err := pyjson.Encode(frame)
	if err != nil {
		if frame, ok := jsonCompatible(frame, 0).(*value.Dict); ok {
			data, err = pyjson.Encode(frame)
		}
	}
	if err == nil && len(data) > maxFrame {
		err = &usererr.Error{Msg: "it exceeds 64 MiB"}
	}
	if err != nil {
		c.opt.Display.Warning(&usererr.Error{Msg: "An event was not delivered to Python callback plugins.", Cause: err})
		return
	}
	c.feed.add(data, nil)
}

// jsonCompatible returns v with text in place of values that JSON cannot represent.
func jsonCompatible(v any, depth int) any {
	if depth > maxDepth {
		return "..."
	}
	switch v := v.(type) {
	case *value.Dict:
		out := value.NewDict(v.Len())
		for k, e := range v.All() {
			out.Set(value.Str(k), jsonCompatible(e, depth+1))
		}
		return out
	case *value.List:
		out := &value.List{Items: make([]any, len(v.Items))}
		for i, e := range v.Items {
			out.Items[i] = jsonCompatible(e, depth+1)
		}
		return out
	}
	if _, err := pyjson.Encode(v); err != nil {
		return value.Str(v)
	}
	return v
}

// play sends the start of a play, or of one batch of it.
func (c *Callbacks) play(p *events.Play) {
	play, ok := p.Source.(*playbook.Play)
	if !ok {
		return
	}
	c.roles = len(play.Roles)
	c.tell("play", "", "play", c.introduce(play), "name", p.Name, "hosts", hostsOf(p),
		"batch", value.Strings(p.Hosts...), "roles", referAll(&c.outline, play.Roles))
}

// task returns the reference to the task that an event is about.
func (c *Callbacks) task(source any) (any, bool) {
	t, ok := source.(*playbook.Task)
	if !ok {
		return nil, false
	}
	return c.introduce(t), true
}

// introduce returns the reference to a play, block or task. The first time, it sends the
// description and those of the parents, so that the callbacks need not ask and wait for them.
func (c *Callbacks) introduce(thing any) any {
	reference, ok := c.outline.refer(thing).(*value.List)
	if !ok {
		return nil
	}
	if c.described[thing] {
		return reference
	}
	c.described[thing] = true
	switch t := thing.(type) {
	case *playbook.Task:
		c.introduce(t.Parent)
	case *playbook.Block:
		c.introduce(t.Parent)
	}
	frame := value.DictOf("op", "describe", "number", reference.Items[1])
	if kept, err := c.outline.thing(frame); err == nil {
		said, _ := c.outline.describe(kept)
		frame.Set("said", said)
		c.send(frame)
	}
	return reference
}

// sendRoles tells the callbacks of the roles that include_role has added to the play.
func (c *Callbacks) sendRoles(source any) {
	if play, ok := source.(*playbook.Play); ok && len(play.Roles) != c.roles {
		c.roles = len(play.Roles)
		c.tell("roles", "", "roles", referAll(&c.outline, play.Roles))
	}
}

// outcome sends the result of a host.
func (c *Callbacks) outcome(op, method, host string, t *events.Task, o *events.Outcome, more ...any) {
	if !c.wants(method) || t == nil {
		return
	}
	id, ok := c.task(t.Source)
	if !ok {
		return
	}
	fields := value.DictOf("name", nameOf(t), "action", t.Action, "no_log", t.NoLog, "check_mode", t.Check)
	if t.Diff { // else the task may not have got as far as knowing it
		fields.Set("diff", true)
	}
	if t.DelegateTo != "" {
		fields.Set("delegate_to", t.DelegateTo)
	}
	if name := t.Connection; name != "" {
		if name = strings.TrimPrefix(name, "ansible.legacy."); slices.Contains([]string{"local", "ssh", "psrp", "winrm"}, name) {
			name = "ansible.builtin." + name
		}
		fields.Set("connection", name)
	}
	if o.Args != nil {
		fields.Set("args", o.Args)
	}
	if o.Keywords != nil {
		fields.Update(o.Keywords.Rendered())
	}
	res := o.Value
	if res == nil {
		res = value.NewDict(0)
	}
	d := value.DictOf("op", op, "method", method, "host", host, "task", id, "fields", fields, "result", res, "final", false)
	if o.Err != nil {
		d.Set("error", summary(usererr.Summarize(o.Err)))
	}
	if len(o.Warnings) > 0 {
		l := &value.List{}
		for _, w := range o.Warnings {
			l.Items = append(l.Items, summary(usererr.Summarize(w.AsError())))
		}
		d.Set("warnings", l)
	}
	if len(o.Deprecations) > 0 {
		l := &value.List{}
		for _, p := range o.Deprecations {
			e := summary(usererr.Summarize(&usererr.Error{Msg: p.Msg, Help: p.Help, Pos: p.Pos}))
			by := p.Collection
			if p.Plugin != "" {
				by += "." + p.Plugin
			}
			e.Update(value.DictOf("by", by, "type", p.PluginType, "date", p.Date, "version", p.Version))
			l.Items = append(l.Items, e)
		}
		d.Set("deprecations", l)
	}
	d.Update(value.DictOf(more...))
	c.send(d)
}

// nameOf is the name that a task was given, rendered.
func nameOf(t *events.Task) string {
	if p, ok := t.Source.(*playbook.Task); ok && !p.Keywords.Has(playbook.Name) {
		return ""
	}
	return t.Bare
}

func summary(s *usererr.Summary) *value.Dict {
	d := value.DictOf("msg", s.Msg, "context", s.Context, "help", s.Help)
	if s.Cause != nil {
		d.Set("cause", summary(s.Cause))
	}
	if len(s.Parts) > 0 {
		l := &value.List{}
		for _, p := range s.Parts {
			l.Items = append(l.Items, summary(p))
		}
		d.Set("parts", l)
	}
	return d
}

// statsOf are the counts as ansible-core's AggregateStats has them.
func statsOf(s *events.Stats) *value.Dict {
	out := value.NewDict(9)
	put := func(name string, count func(*events.Counts) int) {
		d := value.NewDict(0)
		for _, h := range s.Hosts() {
			if n := count(s.Host(h)); n != 0 {
				d.Set(h, int64(n))
			}
		}
		out.Set(name, d)
	}
	put("processed", func(*events.Counts) int { return 1 })
	put("failures", func(c *events.Counts) int { return c.Failed })
	put("ok", func(c *events.Counts) int { return c.OK })
	put("dark", func(c *events.Counts) int { return c.Unreachable })
	put("changed", func(c *events.Counts) int { return c.Changed })
	put("skipped", func(c *events.Counts) int { return c.Skipped })
	put("rescued", func(c *events.Counts) int { return c.Rescued })
	put("ignored", func(c *events.Counts) int { return c.Ignored })
	out.Set("custom", s.Custom())
	return out
}

// hostsOf are the hosts of a play as it names them.
func hostsOf(p *events.Play) *value.List {
	if p.Pattern == "" {
		return &value.List{}
	}
	return value.Strings(strings.Split(p.Pattern, ",")...)
}
