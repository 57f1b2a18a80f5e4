package callbacks

import (
	"context"
	"strings"

	"volant/controller/project/compat"
	"volant/controller/project/config"
	"volant/controller/project/usererr"
	"volant/controller/report/events"
	"volant/internal/py/value"
)

// readVariables renders the extra variables that set options of the default callback.
func (p *Loader) readVariables(ctx context.Context) error {
	p.variables = map[string]any{}
	for _, option := range config.PluginOptions("callback", "default") {
		for _, name := range option.Vars {
			if p.Extra == nil || !p.Extra.Has(name) {
				continue
			}
			v, err := p.RenderExtra(ctx, name)
			if _, omitted := v.(value.Omitted); omitted || usererr.Is(err, usererr.Omitted) {
				continue
			}
			p.variables[name] = v
			if err == nil {
				_, err = p.Config.Option("callback", "default", option.Name, p.variable, nil)
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}

func (p *Loader) variable(name string) (any, bool) {
	v, ok := p.variables[name]
	return v, ok
}

// WarnDeprecated warns that a built-in callback will be removed.
func (p *Loader) WarnDeprecated(name string) {
	d := events.Deprecation{Msg: "The " + name + " callback plugin is deprecated.", Version: "2.23", Collection: "ansible.builtin"}
	if p.Config.Behavior.Has(compat.CallbackDeprecationNamesOrigin) {
		d.Msg = name + " has been deprecated. Use another callback plugin, or vendor and/or move the " + name + " callback to a collection."
		d.Excerpt = name
		if v := p.Config.Lookup("DEFAULT_STDOUT_CALLBACK"); v.Value == name && strings.HasPrefix(v.Origin, "env: ") {
			d.Pos.File = "<Config " + v.Origin + ">"
		}
	}
	p.Display.Deprecate(d)
}
