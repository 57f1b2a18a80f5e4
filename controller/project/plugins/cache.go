package plugins

import (
	"context"

	"volant/controller/project/lang/trust"
	"volant/internal/py/value"
	"volant/internal/stopwatch"
)

// Facts calls a cache plugin, which keeps the facts of hosts between runs.
type Facts struct {
	h    *Helper
	name string
}

// Facts returns the cache plugin of that name.
func (h *Helper) Facts(name string) *Facts { return &Facts{h, name} }

// Get returns the facts of a host, nil for none.
func (f *Facts) Get(host string) (*value.Dict, error) {
	v, err := f.call("get", host, nil, nil)
	answer, _ := v.(*value.Dict)
	facts, _ := answer.Lookup("facts").(*value.Dict)
	origins, _ := answer.Lookup("origins").(*value.Dict)
	if facts == nil || origins == nil {
		return facts, err
	}
	for name, at := range origins.All() {
		if text, ok := facts.Lookup(value.Str(name)).(string); ok {
			facts.Set(name, trust.WithOrigin(text, originAt(at)))
		}
	}
	return facts, err
}

// Set keeps the facts of a host.
func (f *Facts) Set(host string, facts *value.Dict) error {
	v, err := encode(facts, 0)
	if err != nil {
		return err
	}
	origins := value.NewDict(0)
	for name, fact := range facts.All() {
		if pos := trust.OriginOf(fact); pos.File != "" {
			origins.Set(value.Str(name), value.ListOf(pos.File, int64(pos.Line), int64(pos.Column)))
		}
	}
	_, err = f.call("set", host, v, origins)
	return err
}

// Delete forgets the facts of a host.
func (f *Facts) Delete(host string) error {
	_, err := f.call("delete", host, nil, nil)
	return err
}

func (f *Facts) call(do, host string, facts, origins any) (any, error) {
	frame := op("cache")
	frame.Update(value.DictOf("name", f.name, "do", do, "host", host, "facts", facts, "origins", origins))
	defer f.h.opt.Watch.BeginShared(stopwatch.PythonOther, "fact cache")()
	return f.h.call(context.Background(), frame, f.h.sources()) // a cache has time limits of its own
}

// originAt reads a position that the helper sent as file, line and column.
func originAt(v any) value.Pos {
	at, ok := v.(*value.List)
	if !ok || len(at.Items) != 3 {
		return value.Pos{}
	}
	line, _ := at.Items[1].(int64)
	column, _ := at.Items[2].(int64)
	return value.Pos{File: value.Str(at.Items[0]), Line: int(line), Column: int(column)}
}
