package template

import (
	"volant/controller/project/lang/trust"
	"volant/internal/py/value"
)

// judge reports whether the result of a template contains text that a managed host sent.
// marked says whether the template read any such text; if not, there is nothing to look
// for. In a list or dict, the operator's texts are marked as such, see package trust.
func (s *Scope) judge(out any, marked bool) (any, bool) {
	if !marked {
		return out, false
	}
	switch out.(type) {
	case *value.List, *value.Dict, value.Tuple, *value.Set:
		var own map[textID]struct{}
		out = trust.KeepIf(out, func(text string) bool {
			if own == nil {
				own = s.operators()
			}
			id, _ := idOf(text)
			_, ok := own[id]
			return ok
		})
	}
	return out, !trust.All(out)
}

// operators are the texts that are the operator's: results of templates that read
// nothing of a managed host, and decrypted vault values.
func (s *Scope) operators() map[textID]struct{} {
	own := map[textID]struct{}{}
	var visit func(v any, depth int)
	visit = func(v any, depth int) {
		if depth > value.MaxDepth {
			return
		}
		switch v := v.(type) {
		case string:
			if id, ok := idOf(v); ok {
				own[id] = struct{}{}
			}
		case *value.List:
			for _, e := range v.Items {
				visit(e, depth+1)
			}
		case value.Tuple:
			for _, e := range v {
				visit(e, depth+1)
			}
		case *value.Dict:
			for k, e := range v.All() {
				visit(k, depth+1)
				visit(e, depth+1)
			}
		}
	}
	for _, r := range s.done {
		if !r.marked && !r.busy {
			visit(r.v, 0)
		}
	}
	for id, o := range s.origins {
		if o.vault != nil {
			own[id] = struct{}{}
		}
	}
	return own
}
