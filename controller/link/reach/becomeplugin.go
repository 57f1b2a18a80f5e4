package reach

import (
	"context"
	"slices"
	"strings"

	"volant/controller/project/lang/trust"
	"volant/internal/py/value"
	"volant/wire"
)

// BecomePlugins are the become plugins in Python; controller/project/plugins has them.
type BecomePlugins interface {
	// OverridesBecome reports whether the project has a plugin of that name, which then
	// replaces a built-in method.
	OverridesBecome(name string) bool
	// BecomeVariables names the variables that a plugin reads; nil if there is no such plugin.
	BecomeVariables(ctx context.Context, name string) ([]string, error)
	// Become has the plugin build its command line; nil if it leaves commands as they are.
	Become(ctx context.Context, name string, variables, keywords *value.Dict, untrusted bool) (*wire.Become, error)
}

// inPython reports whether a become method is left to a plugin in Python.
func (s *Settings) inPython(method string) bool {
	return s.BecomePlugins != nil && (!slices.Contains(s.Becomes, builtin(method)) || s.BecomePlugins.OverridesBecome(method))
}

// pluginBecome asks a plugin in Python how to become the other user.
func (h *Host) pluginBecome(ctx context.Context, method string) (*wire.Become, error) {
	names, err := h.set.BecomePlugins.BecomeVariables(ctx, method)
	if err != nil {
		return nil, err
	}
	if names == nil {
		return nil, unknownMethod(method)
	}
	variables := value.NewDict(0)
	for _, name := range names {
		v, err := h.pluginVariable(ctx, name)
		if err != nil {
			return nil, err
		}
		if v != nil {
			variables.Set(name, v)
		}
	}
	b, err := h.set.BecomePlugins.Become(ctx, method, variables, h.becomeKeywords(), h.untrusted || h.keywords.BecomeChosen)
	if b != nil {
		b.Password = firstLine(b.Password)
		h.secret(b.Password)
	}
	return b, err
}

// pluginVariable reads a variable for a plugin. Any option may end up in the command line. So
// on the controller a managed host may choose only the password and the name of the user.
func (h *Host) pluginVariable(ctx context.Context, name string) (any, error) {
	local, before := h.Local(ctx), h.untrusted
	h.untrusted = false
	v, _, err := h.get(ctx, name)
	chosen := h.untrusted && !trust.All(v)
	h.untrusted = h.untrusted || before
	harmless := strings.HasPrefix(name, "ansible_become_pass") || name == "ansible_become_user" && word.MatchString(value.Str(v))
	if err == nil && local && chosen && !harmless {
		return nil, refused(name)
	}
	return v, err
}

// becomeKeywords are what the task and the command line give to a become plugin.
func (h *Host) becomeKeywords() *value.Dict {
	k := h.keywords
	return value.DictOf("become_user", given(k.BecomeUser), "become_exe", orNothing(k.BecomeExe), "become_flags", orNothing(k.BecomeFlags),
		"become_pass", given(h.set.Login.BecomePassword))
}
