package task

import (
	"cmp"
	"slices"
	"unicode/utf8"

	"volant/controller/project/compat"
	"volant/controller/project/usererr"
	"volant/internal/masking"
	"volant/internal/py/value"
	"volant/wire"
)

// modulesMask reports whether the installed ansible-core's modules register and mask secrets.
// Without one, native modules follow core_behavior.
func (h *managedHost) modulesMask() bool {
	return compat.Of(cmp.Or(h.runner.opt.CoreVersion, h.runner.opt.Behavior.Release())).Has(compat.ModulesRegisterSecrets)
}

// sendRegistered gives a Python module the registered secrets that its arguments contain, for its own masking.
func (h *managedHost) sendRegistered(t *wire.Task) {
	m := h.runner.opt.Masker
	if !m.Active() || t.Args.Dict == nil || !h.modulesMask() {
		return
	}
	found := slices.DeleteFunc(m.For(h.Host).RegisteredIn(t.Args.Dict), func(s string) bool { return !utf8.ValidString(s) })
	t.Registered = found[:min(len(found), maxSecrets)]
}

// takeSecrets registers the secrets that a module reports, and removes them from its result. If there are
// too many, the result cannot be shown safely and is refused.
func (h *managedHost) takeSecrets(res *value.Dict) error {
	v, ok := res.Get(masking.ResultKey)
	if !ok || !h.modulesMask() {
		return nil
	}
	res.Delete(masking.ResultKey)
	var texts []string
	if list, ok := v.(*value.List); ok {
		for _, item := range list.Items {
			texts = append(texts, value.Str(item))
		}
	}
	if err := h.runner.opt.Masker.RegisterFrom(h.Host, texts...); err != nil {
		return &usererr.Error{Msg: "The module ran, but its result was discarded.", Cause: err}
	}
	return nil
}
