package native

import (
	"context"
	"slices"

	"volant/controller/project/compat"
	"volant/internal/argspec"
	"volant/internal/py/value"
)

// Select returns a module whose options changed between versions of ansible-core: it is before
// without the switch, and after with it.
func Select(s compat.Switch, before, after Module) Module {
	return func(ctx context.Context, env *Env, args *value.Dict) (Result, error) {
		if env.Has(s) {
			return after(ctx, env, args)
		}
		return before(ctx, env, args)
	}
}

// DefineAdded is Define for a module that has the named option only with the switch.
func DefineAdded[A any](s compat.Switch, option string, run func(context.Context, *Call, *A) (Result, error), rules ...Rule) Module {
	return Select(s, Define(run, append(slices.Clip(rules), Without(option))...), Define(run, rules...))
}

// Without removes an option. Its field keeps the zero value.
func Without(name string) Rule {
	return func(s *argspec.Spec) {
		s.Options = slices.DeleteFunc(slices.Clone(s.Options), func(o argspec.Option) bool { return o.Name == name })
	}
}

// showCommand completes the result of a command that failed or could not be started.
func (c *Call) showCommand(f *Failure) {
	if f.Command == nil {
		return
	}
	if c.Has(compat.CommandShownUnchanged) {
		f.Extra.Set("cmd", StringList(f.Command))
		return
	}
	f.Extra.Set("cmd", cleanArgs(f.Command))
	f.Msg = withoutPasswords(f.Msg)
}
