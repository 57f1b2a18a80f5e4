package run

import (
	"cmp"
	"fmt"

	"volant/controller/project/compat"
	"volant/controller/project/config"
	"volant/controller/project/lang/template"
	"volant/controller/project/usererr"
	"volant/internal/py/value"
)

// warnSmartTransport warns about `transport = smart`. ansible-core does so for playbooks only.
func (p *Project) warnSmartTransport() {
	if p.Config.String("DEFAULT_TRANSPORT") == "smart" && !p.Config.Behavior.Has(compat.NoSmartTransportWarning) {
		p.tell().Deprecated(usererr.Deprecation{Version: "2.20", Error: usererr.Error{
			Msg: "The `smart` option for connections is deprecated.", Help: "Set the connection plugin directly instead.",
		}})
	}
}

// settings answers the config lookup.
type settings struct{ p *Project }

// Setting implements template.Settings. Plugins in no table of ours are asked
// for in Python.
func (s settings) Setting(l *template.LookupCall, name, kind, plugin string) (v any, origin string, ok bool, err error) {
	var bad error // of a variable that does not render
	vars := func(name string) (any, bool) {
		v, ok, err := l.Variable(name)
		bad = cmp.Or(bad, err)
		return v, ok && err == nil
	}
	var got config.Value
	switch {
	case kind == "":
		got, ok, err = s.p.Config.InTask(name, vars)
		if ok && err == nil {
			for _, d := range s.p.Config.DeprecationsOf(name, got) {
				l.Deprecated(d.Msg, d.Version)
			}
		}
	case config.PluginOption(kind, plugin, name) != nil:
		ok = true
		got, err = s.p.Config.Option(kind, plugin, name, vars, nil)
	case s.p.plugins == nil:
		return nil, "", false, &usererr.Error{Msg: fmt.Sprintf("Unable to load %s plugin %s.", kind, value.Repr(plugin))}
	default:
		return s.p.plugins.Setting(l, name, kind, plugin)
	}
	return got.Value, got.Origin, ok, cmp.Or(bad, err)
}
