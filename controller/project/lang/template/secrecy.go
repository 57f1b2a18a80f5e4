package template

import (
	"strings"

	"volant/controller/project/lang/jinja"
	"volant/controller/project/secrecy"
	"volant/internal/py/value"
)

// Secrets returns what the tasks of the engine's run share to mark results. It may be nil.
func (e *Engine) Secrets() *secrecy.Tracker { return e.opt.Secrets }

// operations implements jinja.OperationWatcher for a scope.
type operations struct{ *Scope }

// Examines implements jinja.OperationWatcher.
func (s operations) Examines(operation string, subject any) bool {
	return s.opt.Secrets.Examines(operation, subject)
}

// Applied implements jinja.OperationWatcher.
func (s operations) Applied(operation string, operands []any, result any) {
	known, _ := s.asRead(value.Tuple(operands), 0)
	result, _ = s.asRead(result, 0)
	items, _ := known.(value.Tuple)
	s.opt.Secrets.Applied(operation, items, result)
}

// asRead returns v with the values that the scope has given to its templates and vaulted texts so
// far, and whether that differs from v. It renders nothing.
func (s operations) asRead(v any, depth int) (_ any, differs bool) {
	if depth > value.MaxDepth {
		return v, false
	}
	switch v := v.(type) {
	case *value.Template:
		if r := s.done[v]; r != nil && !r.busy {
			out, _ := s.asRead(r.v, depth+1)
			return out, true
		}
	case *value.Vault:
		if text, ok := s.secrets[v]; ok {
			return text, true
		}
	case *value.List:
		if items, differs := s.asRead(value.Tuple(v.Items), depth); differs {
			return items, true
		}
	case value.Tuple:
		var out value.Tuple
		for i, item := range v {
			if read, differs := s.asRead(item, depth+1); differs {
				if out == nil {
					out = append(out, v...)
				}
				out[i] = read
			}
		}
		if out != nil {
			return out, true
		}
	case *value.Dict:
		out := v
		for i := range v.Len() {
			_, entry := v.At(i)
			if read, differs := s.asRead(entry, depth+1); differs {
				if out == v {
					out = v.Clone()
				}
				out.SetAt(i, read)
			}
		}
		return out, out != v
	}
	return v, false
}

var _ jinja.OperationWatcher = operations{}

// noteLookup tells ScopeOptions.Secrets what a lookup has returned.
func (s *Scope) noteLookup(l *LookupCall, results []any) {
	secret := readsSecrets(l)
	s.opt.Secrets.LookedUp(results, secret)
	base, _ := short(l.Name)
	_, inPython := s.e.table.own("lookup", l.Name, builtinLookups[base] != nil)
	computes := inPython || execLookups[base] != nil
	if computes && !secret && len(l.Terms) > 0 && s.opt.Secrets.Examines("lookup", nil) {
		operations{s}.Applied("lookup", l.Terms, value.Tuple(results))
	}
}

// noteName keeps a secret out of records where a scope of no task renders it into a text, which may
// be the name of a play, a task or a handler.
func (s *Scope) noteName(source, out any) {
	t, isTemplate := source.(*value.Template)
	text, isText := out.(string)
	if s.state.ofNoTask && isTemplate && isText && text != "" && s.opt.Secrets.Judge(out) != secrecy.None {
		s.e.opt.Masker.SetSource(text, t)
	}
}

// ReadVariable is called before a plugin reads a variable, and done after it. A variable of the
// connection does not count as a secret that the task uses.
func (o Outside) ReadVariable(name string) (done func()) {
	reader := o.s.opt.Secrets
	if strings.HasPrefix(name, "ansible_") && name != "ansible_facts" {
		o.s.opt.Secrets = new(o.s.e.opt.Secrets.Reader())
	}
	return func() { o.s.opt.Secrets = reader }
}
