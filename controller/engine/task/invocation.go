package task

import (
	"context"

	"volant/controller/project/compat"
	"volant/controller/project/lang/playbook"
	"volant/internal/py/value"
)

// keepsInvocation reports whether results have the key invocation. That follows core_behavior and
// inject_invocation, whichever ansible-core the modules come from.
func (it *item) keepsInvocation(ctx context.Context) bool {
	if !it.runner.opt.Behavior.Has(compat.ResultsOmitInvocation) {
		return true
	}
	if v, ok := it.connVar(ctx, "ansible_inject_invocation"); ok {
		b, _ := playbook.ToBool(v)
		return b
	}
	return it.runner.opt.Config != nil && it.runner.opt.Config.Bool("INJECT_INVOCATION")
}

// dropInvocation removes the key invocation, which modules of an older ansible-core always return.
func (h *managedHost) dropInvocation(ctx context.Context, res *value.Dict) {
	if res.Has("invocation") && !h.keepsInvocation(ctx) {
		res.Delete("invocation")
	}
}
