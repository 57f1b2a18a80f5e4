package reach

import (
	"context"
	"strings"

	"volant/internal/py/value"
)

// PluginVariables returns those of the named variables that the host has, rendered, for the options
// of connection, shell and become plugins in Python. untrusted are the values that hold text of a
// managed host. Passwords among them are masked from then on.
func (h *Host) PluginVariables(ctx context.Context, names []string) (variables *value.Dict, untrusted []any, err error) {
	before := h.untrusted
	defer func() { h.untrusted = before }() // as in Variable
	variables = value.NewDict(0)
	for _, name := range names {
		h.untrusted = false
		v, _, err := h.get(ctx, name)
		if err != nil {
			return nil, nil, err
		}
		if v == nil {
			continue
		}
		variables.Set(name, v)
		if h.untrusted {
			untrusted = append(untrusted, v)
		}
		if strings.HasSuffix(name, "password") || strings.HasSuffix(name, "_pass") {
			h.secret(value.Str(v))
		}
	}
	return variables, untrusted, nil
}
