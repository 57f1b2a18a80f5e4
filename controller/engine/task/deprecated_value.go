package task

import (
	"volant/controller/project/usererr"
	"volant/controller/report/events"
	"volant/internal/py/value"
)

// deprecateValue makes templates warn when they read the value that path leads to in v, and returns v.
// A path that leads nowhere is ignored.
func (x *HostTask) deprecateValue(v any, path []any, d events.Deprecation) any {
	if len(path) == 0 {
		return x.runner.opt.Engine.DeprecateValue(v, usererr.Deprecation{
			Error: usererr.Error{Msg: d.Msg, Help: d.Help}, Version: d.Version, Date: d.Date,
			By: &usererr.Deprecator{Collection: d.Collection, Plugin: d.Plugin, Type: d.PluginType},
		})
	}
	switch v := v.(type) {
	case *value.Dict:
		if key, ok := path[0].(string); ok && v.Has(key) {
			v.Set(key, x.deprecateValue(v.Lookup(key), path[1:], d))
		}
	case *value.List:
		if i, ok := path[0].(int64); ok && i >= 0 && i < int64(v.Len()) {
			v.Items[i] = x.deprecateValue(v.Items[i], path[1:], d)
		}
	}
	return v
}
