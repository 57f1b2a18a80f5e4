package compile

import (
	"volant/controller/project/lang/playbook"
	"volant/controller/project/usererr"
	"volant/internal/py/value"
)

// maxIncludeDepth bounds include_tasks and include_role inside each other. ansible-core gets less
// far: it needs two of Python's 1,000 frames for each level.
const maxIncludeDepth = 500

// depth counts s and the splices around it. s may be nil.
func (s *Splice) depth() (n int) {
	for ; s != nil; s = s.Parent {
		n++
	}
	return n
}

// Include loads what inc names and splices its steps in behind inc.At, after
// those that other inclusions at the same step brought in. Tasks that the tags
// exclude are left out. Handlers of an included role join p.Handlers. The
// steps of an inclusion by a handler are run for all its hosts, notified or
// not.
//
// Options of inc are rendered but not converted. An error of kind fault.Parser
// ends the run; any other fails the hosts of the inclusion and is displayed.
func (p *Plan) Include(inc Inclusion) (*Splice, error) {
	if inc.At.Splice.depth() >= maxIncludeDepth {
		// It ends the run: a rescue section that includes the file again would double the work at
		// each level.
		return nil, usererr.New(usererr.Parser, inc.At.Task.Pos, "Includes are nested deeper than the limit of %d.", maxIncludeDepth).
			WithHelp("A file or role that includes itself needs a condition that ends the recursion.")
	}
	t := withApplyVars(inc.At.Task, inc.ApplyVars)
	var loaded *playbook.Included
	var err error
	if t.Include == playbook.IncludeRole {
		var options *value.Dict
		if options, err = t.RoleOptions(inc.Options); err != nil {
			return nil, err
		}
		loaded, err = p.loader.LoadRole(t, p.Play, inc.Role, inc.From, options, inc.Vars)
	} else {
		loaded, err = p.loader.LoadTasks(t, p.Play, inc.File, inc.Vars)
	}
	if err != nil {
		return nil, err
	}
	p.listHandlers()
	sp, at := p.splice(inc.At, inc.Hosts)
	for _, b := range loaded.Blocks {
		if t.Handler {
			for _, n := range b.Block {
				if h, ok := n.(*playbook.Task); ok {
					p.place(&at, &Step{Task: h, Keywords: playbook.Effective(h), Span: inc.At.Span, Part: inc.At.Part, Splice: sp})
				}
			}
			continue
		}
		if err := p.emit(&at, b, inc.At.Span, inc.At.Part, sp); err != nil {
			return nil, err
		}
	}
	if p.opts.Included != nil {
		p.opts.Included(inc)
	}
	return sp, nil
}

// ConstantName returns an argument of an include statement, with {{ role_path }} and
// {{ playbook_dir }} replaced. ok is false if it has any other template.
func (p *Plan) ConstantName(t *playbook.Task, raw any) (name string, ok bool) {
	name = value.Str(raw)
	if !playbook.MaybeTemplate(raw) {
		return name, true
	}
	name = (&preflight{plan: p}).withDirectories(t, name)
	return name, !playbook.MaybeTemplate(value.NewTemplate(name, value.Pos{}))
}

// withApplyVars is an include statement with other vars in its `apply`, unless they are nil or the same.
func withApplyVars(t *playbook.Task, vars *value.Dict) *playbook.Task {
	written, _ := t.Args.Lookup("apply").(*value.Dict)
	if vars == nil || written == nil || value.Equal(written.Lookup("vars"), vars) {
		return t
	}
	statement, apply := *t, written.Clone()
	statement.Args = t.Args.Clone()
	statement.Args.Places, apply.Places = t.Args.Places, written.Places
	apply.Set("vars", vars)
	statement.Args.Set("apply", apply)
	return &statement
}

// splice makes an empty splice behind at's earlier ones. New steps go behind
// the returned place.
func (p *Plan) splice(at *Step, hosts []string) (*Splice, *Step) {
	sp := &Splice{Parent: at.Splice, At: at, Hosts: make(map[string]bool, len(hosts))}
	for _, h := range hosts {
		sp.Hosts[h] = true
	}
	behind := at
	if at.last != nil {
		behind = at.last
		sp.index = behind.Splice.index + 1
		if at.later == nil {
			at.later = map[string][]*Splice{}
		}
		for _, h := range hosts {
			at.later[h] = append(at.later[h], sp)
		}
	}
	sp.behind = behind
	sp.end = marker(spliceEnd, at.Span, sp)
	insert(behind, sp.end)
	at.last = sp.end
	return sp, behind
}

// Locate finds the file that an include_tasks step names, the rendered target:
// relative to the including files upwards, to the role's tasks or handlers,
// and to the playbook. render renders in the scope of the host and is asked
// for the names of the including files. When nothing is found it returns the
// last place looked at.
func (p *Plan) Locate(at *Step, target string, render func(v any) (any, error)) string {
	return p.loader.LocateTasks(at.Task, p.Play, target, func(inc *playbook.Task) string {
		raw := inc.Args.Lookup("_raw_params")
		v, err := render(raw)
		if err != nil {
			return ""
		}
		return value.Str(v)
	})
}

// Flush splices the plan's handlers in behind at (a `meta: flush_handlers`)
// for the given hosts, as one step each. The executor runs a handler for the
// hosts that were notified; the others take the step without running it.
func (p *Plan) Flush(at *Step, hosts []string) *Splice {
	sp, behind := p.splice(at, hosts)
	sp.Flush = true
	for _, h := range p.Handlers {
		kw := p.handlerKeywords(h)
		p.place(&behind, &Step{Task: h, Keywords: kw, Span: at.Span, Part: at.Part, Splice: sp})
	}
	return sp
}

// handlerKeywords are the effective keywords of a handler, made once.
func (p *Plan) handlerKeywords(h *playbook.Task) playbook.Keywords {
	if kw, ok := p.handlerKw[h]; ok {
		return kw
	}
	if p.handlerKw == nil {
		p.handlerKw = map[*playbook.Task]playbook.Keywords{}
	}
	kw := playbook.Effective(h)
	p.handlerKw[h] = kw
	return kw
}
