package strategy

import (
	"context"
	"hash/fnv"

	"volant/controller/engine/task"
	"volant/controller/project/compat"
	"volant/controller/project/lang/compile"
	"volant/controller/project/lang/playbook"
	"volant/controller/project/lang/vars"
	"volant/controller/project/secrecy"
	"volant/controller/project/usererr"
	"volant/controller/report/events"
	"volant/internal/py/value"
	"volant/internal/stopwatch"
)

// inclusion is what one or several hosts include alike.
type inclusion struct {
	compile.Inclusion
	args    *value.Dict
	label   any
	results []finished
}

// includes splices in what the include tasks among done ask for.
func (b *batch) includes(ctx context.Context, step *compile.Step, done []finished) error {
	if step.Task.Include != playbook.IncludeTasks && step.Task.Include != playbook.IncludeRole {
		return nil
	}
	defer stopwatch.Begin(ctx, stopwatch.Include, "").End()
	list, err := b.collectIncludes(ctx, step, done)
	if err != nil {
		return err
	}
	defer func() {
		for i, f := range done {
			done[i] = finishedWith(f.h, f.o) // it fails if its file cannot be loaded
		}
	}()
	failed := map[*host]bool{}
	for _, inc := range list {
		_, err := b.plan.Include(inc.Inclusion)
		switch {
		case err != nil && usererr.KindOf(err) == usererr.Parser:
			return err
		case err != nil:
			asResult := b.runner.opt.Behavior.Has(compat.IncludeErrorsAsResults)
			if !asResult {
				b.runner.tasks.Report().Error(err)
			}
			for _, f := range inc.results {
				f.o.Value = f.o.Value.Clone() // what the task registered stays as it is
				f.o.Value.Delete("include_args")
				f.o.Value.Set("failed", true)
				if asResult {
					f.o.Value.Set("msg", usererr.Brief(err))
					f.o.Err = err
				} else {
					f.o.Value.Set("reason", usererr.Brief(err))
				}
				f.o.Status = events.Failed
				b.runner.stats.Host(f.h.name).Failed++
				b.runner.opt.Bus.Event(events.Result{Host: f.h.name, Task: f.o.Shown, Outcome: &f.o.Outcome})
				failed[f.h] = true
			}
			continue
		}
		for _, h := range inc.Hosts {
			b.runner.stats.Host(h).OK++
		}
		name := inc.File
		if inc.Role != "" {
			name = inc.Role
		}
		b.runner.opt.Bus.Event(events.Include{File: name, Hosts: inc.Hosts, Label: inc.label, Task: inc.results[0].o.Shown, Vars: inc.Vars, Mark: inc.mark(), Play: b.play})
	}
	for h := range failed {
		b.runner.failed[h.name] = true
		b.markFailed(h)
	}
	return nil
}

// collectIncludes joins what the hosts include: equal files, arguments and variables
// are one inclusion, but for the same one twice on one host.
func (b *batch) collectIncludes(ctx context.Context, step *compile.Step, done []finished) ([]*inclusion, error) {
	var list []*inclusion
	alike := map[uint64][]*inclusion{}
	for _, f := range done {
		items := []*task.Outcome{f.o}
		if f.o.Loop {
			items = f.o.Items
		}
		for _, o := range items {
			if o.Include == nil || o.Status != events.OK {
				continue
			}
			inc, err := b.inclusionOf(ctx, step, f, o)
			if err != nil {
				return nil, err
			}
			key := inc.key()
			if !join(alike[key], inc, f) {
				alike[key] = append(alike[key], inc)
				list = append(list, inc)
			}
		}
	}
	return list, nil
}

// join lets the host share one of the inclusions that may equal inc, or makes it
// the first of inc's and returns false.
func join(list []*inclusion, inc *inclusion, f finished) bool {
	for _, have := range list {
		if !have.equal(inc) {
			continue
		}
		if have.Hosts[len(have.Hosts)-1] != f.h.name { // the items of a host come one after another
			have.Hosts = append(have.Hosts, f.h.name)
			have.results = append(have.results, f)
			return true
		}
	}
	inc.Hosts = []string{f.h.name}
	inc.results = []finished{f}
	return false
}

// mark returns the mark of the tasks that have asked for the inclusion, or nil.
func (i *inclusion) mark() (m *secrecy.Mark) {
	for _, f := range i.results {
		m = m.Or(f.o.Mark)
	}
	return m
}

// key is the same for equal inclusions, and seldom for others.
func (i *inclusion) key() uint64 {
	h := fnv.New64a()
	_, _ = h.Write([]byte(i.File + "\x00" + i.Role))
	n := h.Sum64()
	for k, v := range i.Vars.All() { // in any order
		n += digest(k, 0)*31 ^ digest(v, 0)
	}
	return n
}

// digest is the same for values that are equal.
func digest(v any, depth int) uint64 {
	h := fnv.New64a()
	if s, ok := value.Text(v); ok {
		_, _ = h.Write([]byte(s))
		return h.Sum64()
	}
	n := uint64(1)
	switch v := v.(type) {
	case int64:
		return uint64(v) //nolint:gosec // any number will do
	case *value.List:
		for _, e := range v.Items {
			if depth < 3 {
				n = n*31 + digest(e, depth+1)
			}
		}
	case *value.Dict:
		for k, e := range v.All() {
			if depth < 3 {
				n += digest(k, depth+1)*31 ^ digest(e, depth+1)
			}
		}
	case bool:
		if !v {
			return 0
		}
	case float64:
		if whole := int64(v); float64(whole) == v {
			return uint64(whole) //nolint:gosec // as above
		}
	}
	return n
}

func (i *inclusion) equal(o *inclusion) bool {
	if i.File != o.File || i.Role != o.Role || len(i.From) != len(o.From) {
		return false
	}
	for k, v := range i.From {
		if o.From[k] != v {
			return false
		}
	}
	same := func(a, b *value.Dict) bool {
		if a.Len() == 0 && b.Len() == 0 {
			return true
		}
		return a != nil && b != nil && value.Equal(a, b)
	}
	return same(i.args, o.args) && same(i.Vars, o.Vars) && same(i.Options, o.Options)
}

// inclusionOf says what one result includes.
func (b *batch) inclusionOf(ctx context.Context, step *compile.Step, f finished, o *task.Outcome) (*inclusion, error) {
	inc := &inclusion{args: o.Include.Args.Clone()}
	inc.At = step
	// Variables of tasks cannot carry the mark of text from hosts, so such text is left to be rendered later.
	if apply, ok := inc.args.Lookup("apply").(*value.Dict); ok && !o.UntrustedArgs["apply"] {
		inc.ApplyVars, _ = apply.Lookup("vars").(*value.Dict)
	}
	special := value.NewDict(4)
	res := o.Value
	loopVar := "item"
	if s, ok := res.Str("ansible_loop_var"); ok {
		loopVar = s
	}
	if v, ok := res.Get(loopVar); ok {
		special.Set(loopVar, v)
		special.Set("ansible_loop_var", loopVar)
	}
	if s, ok := res.Str("ansible_index_var"); ok {
		if v, ok := res.Get(s); ok {
			special.Set(s, v)
			special.Set("ansible_index_var", s)
		}
	}
	if v, ok := res.Get("_ansible_item_label"); ok {
		inc.label = v
		special.Set("_ansible_item_label", v)
	}
	if v, ok := res.Get("ansible_loop"); ok {
		special.Set("ansible_loop", v)
	}
	if value.Truth(res.Lookup("_ansible_no_log")) {
		inc.label = "(censored due to no_log)"
	}
	if special.Len() > 0 {
		inc.Vars = special
	}
	if step.Task.Include == playbook.IncludeRole {
		b.readRoleArgs(inc, o)
		return inc, nil
	}
	v, err := b.vars.For(ctx, f.h.name, step.Task, nil)
	if err != nil {
		return nil, err
	}
	overlay(v, special)
	x := b.newExec(step, f.h, o.Shown, func(events.Event) {})
	inc.File = b.plan.Locate(step, o.Include.File, func(raw any) (any, error) {
		out, _, err := x.Scope(ctx, v).Render(raw)
		return out, err
	})
	return inc, nil
}

func overlay(v *vars.Context, d *value.Dict) {
	for k, e := range d.All() {
		v.Set(value.Str(k), e, false)
	}
}

// readRoleArgs reads the arguments of include_role.
func (b *batch) readRoleArgs(inc *inclusion, o *task.Outcome) {
	args := inc.args
	take := func(key string) (any, bool) {
		v, ok := args.Get(key)
		args.Delete(key)
		return v, ok
	}
	for _, k := range []string{"name", "role"} {
		if v, ok := take(k); ok && inc.Role == "" {
			inc.Role = value.Str(v)
		}
	}
	for _, k := range []string{"tasks", "vars", "defaults", "handlers"} {
		if v, ok := take(k + "_from"); ok && v != nil {
			if inc.From == nil {
				inc.From = map[string]string{}
			}
			inc.From[k] = value.Str(v)
		}
	}
	opts := value.NewDict(3)
	for _, k := range []string{"public", "allow_duplicates", "rolespec_validate", "rescuable"} {
		if v, ok := take(k); ok && v != nil {
			opts.Set(k, v)
		}
	}
	if opts.Len() > 0 {
		inc.Options = opts
	}
}
