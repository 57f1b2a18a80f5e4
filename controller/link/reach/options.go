package reach

import (
	"context"
	"slices"
	"strings"
	"sync"

	"volant/controller/project/config"
	"volant/controller/project/lang/playbook"
	"volant/internal/py/value"
)

// optionKey names an option of a connection or become plugin.
type optionKey struct{ kind, plugin, name string }

// option is what is known of an option for the whole run.
type option struct {
	vars []string // the last that is set counts
	set  any      // by the environment or the configuration file; nil for neither
	or   any      // its default
	err  error    // what is wrong with what is set
}

// options are the options that were asked for, so that the environment and the
// configuration file are searched once a run and not once a host.
type options struct {
	mu    sync.RWMutex // guards known
	known map[optionKey]*option
}

// of looks up an option and caches it.
func (p *options) of(c *config.Config, key optionKey) *option {
	p.mu.RLock()
	o := p.known[key]
	p.mu.RUnlock()
	if o != nil {
		return o
	}
	o = new(option)
	if s := config.PluginOption(key.kind, key.plugin, key.name); s != nil {
		o.vars, o.or = s.Vars, s.Default
		if c != nil {
			v, err := c.Option(key.kind, key.plugin, key.name, nil, nil)
			switch {
			case err != nil:
				o.err = err
			case v.IsDefault():
				o.or = v.Value
			default:
				o.set = v.Value
			}
		}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.known == nil {
		p.known = map[optionKey]*option{}
	}
	p.known[key] = o
	return o
}

// option is the value of a plugin's option: the host's variables, then what the
// keyword or the command line gives (nil for nothing), then the environment,
// the configuration file and the default. An empty text is a value.
func (h *Host) option(ctx context.Context, kind, plugin, name string, given any) (any, error) {
	o := h.set.options.of(h.set.Config, optionKey{kind, plugin, name})
	for _, variable := range slices.Backward(o.vars) {
		if v, _, err := h.get(ctx, variable); v != nil || err != nil {
			return v, err
		}
	}
	switch {
	case given != nil:
		return given, nil
	case o.err != nil:
		return nil, o.err
	case o.set != nil:
		return o.set, nil
	}
	return o.or, nil
}

// optionText is option as text; what is not set is "".
func (h *Host) optionText(ctx context.Context, kind, plugin, name string, given any) (string, error) {
	v, err := h.option(ctx, kind, plugin, name, given)
	if err != nil || v == nil {
		return "", err
	}
	return value.Str(v), nil
}

// optionInt is option as an integer.
func (h *Host) optionInt(ctx context.Context, kind, plugin, name string, given any) (int, error) {
	v, err := h.option(ctx, kind, plugin, name, given)
	if err != nil || v == nil {
		return 0, err
	}
	n, ok := toInt(v)
	if !ok {
		return 0, invalid(v, "the option "+name)
	}
	return n, nil
}

func toInt(v any) (int, bool) {
	if n, ok := v.(int64); ok {
		return int(n), true
	}
	n, ok := config.ToInt(value.Str(v))
	return int(n), ok
}

// optionBool is option as a boolean.
func (h *Host) optionBool(ctx context.Context, kind, plugin, name string) (bool, error) {
	v, err := h.option(ctx, kind, plugin, name, nil)
	if err != nil || v == nil {
		return false, err
	}
	b, ok := playbook.ToBool(v)
	if !ok {
		return false, invalid(v, "the option "+name)
	}
	return b, nil
}

// optionList is option as a list of texts.
func (h *Host) optionList(ctx context.Context, kind, plugin, name string) ([]string, error) {
	v, err := h.option(ctx, kind, plugin, name, nil)
	if err != nil || v == nil {
		return nil, err
	}
	switch l := v.(type) {
	case []string:
		return l, nil
	case *value.List:
		return texts(l), nil
	}
	var out []string
	for e := range strings.SplitSeq(value.Str(v), ",") {
		if e = strings.TrimSpace(e); e != "" {
			out = append(out, e)
		}
	}
	return out, nil
}

// given returns nil for an empty text, which means that neither the command line nor a keyword set it.
func given(s string) any {
	if s == "" {
		return nil
	}
	return s
}

// orNothing returns the value of a keyword, or nil if it was not set.
func orNothing(s *string) any {
	if s == nil {
		return nil
	}
	return *s
}

// configured returns the value of a connection plugin's option in the environment or the configuration
// file, or nil.
func (h *Host) configured(plugin, name string) any {
	return h.set.options.of(h.set.Config, optionKey{"connection", plugin, name}).set
}

// above is given, except for a value that only repeats a general setting: paramiko's own
// setting ranks above that.
func (h *Host) above(plugin, name, v, setting string) any {
	if plugin == "paramiko_ssh" && h.set.Config != nil && v == h.set.Config.String(setting) && h.configured(plugin, name) != nil {
		return nil
	}
	return given(v)
}
