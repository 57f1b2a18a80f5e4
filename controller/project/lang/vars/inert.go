package vars

import (
	"volant/controller/project/config"
	"volant/controller/project/usererr"
	"volant/internal/py/value"
)

// inertName is the key in Store.looked of a variable that was warned about.
type inertName string

// warnInert warns, once per run, of a variable of ansible-core that has no effect. from is
// the mapping that sets it, nil for a task's result.
func (s *Store) warnInert(name string, v any, from *value.Dict) {
	text := config.VariableWarning(name, v)
	if text == "" || s.opt.Sink == nil {
		return
	}
	if _, warned := s.looked.LoadOrStore(inertName(name), true); warned {
		return
	}
	e := &usererr.Error{Msg: text}
	if from != nil {
		e.Pos = from.KeyPos(name)
	}
	s.opt.Sink.Warning(e)
}

// InventoryLayers returns the mappings that the host's inventory variables come from. They
// must not be changed.
func (c *Context) InventoryLayers() []*value.Dict { return c.layer.dicts }
