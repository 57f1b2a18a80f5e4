package template

import (
	"strings"
	"sync"
	"sync/atomic"

	"volant/controller/project/usererr"
	"volant/internal/py/value"
)

// maxDeprecatedValues bounds the deprecated values that one run remembers, since hosts send them.
const maxDeprecatedValues = 10000

// deprecatedValues are the values in results that give a warning when a template reads them.
type deprecatedValues struct {
	count atomic.Int64
	byID  sync.Map // textID, *value.List or *value.Dict -> usererr.Deprecation
}

// identity distinguishes v from an equal value. It is nil for values that have no identity, such as
// numbers.
func identity(v any) any {
	switch v := v.(type) {
	case string:
		if id, ok := idOf(v); ok {
			return id
		}
	case *value.List, *value.Dict:
		return v
	}
	return nil
}

// DeprecateValue returns a value that is equal to v, and that makes templates warn when they read it.
// That works for text, lists and dicts.
func (e *Engine) DeprecateValue(v any, d usererr.Deprecation) any {
	if text, ok := v.(string); ok {
		v = strings.Clone(text) // a decoder may share equal strings
	}
	if id := identity(v); id != nil && e.deprecated.count.Add(1) <= maxDeprecatedValues {
		e.deprecated.byID.Store(id, d)
	}
	return v
}

// watching reports whether reading plain data can have an effect. It cannot in most runs.
func (e *Engine) watching() bool {
	return e.deprecated.count.Load() > 0 || e.opt.UntrustedTemplates == "warning" || e.opt.UntrustedTemplates == "error"
}

// watch reports what reading the plain value v causes, and returns v or a marker.
func (s *Scope) watch(v any) any {
	if d, ok := s.e.deprecated.byID.Load(identity(v)); ok {
		d := d.(usererr.Deprecation)
		d.Pos = s.at
		s.sink().Deprecated(d)
	}
	if text, ok := v.(string); ok && possiblyTemplate(text) {
		switch s.e.opt.UntrustedTemplates {
		case "warning":
			s.sink().Warning(untrusted(text))
		case "error":
			return errorMarker(untrusted(text))
		}
	}
	return v
}
