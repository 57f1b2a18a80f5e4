package compile

import (
	"slices"

	"volant/controller/project/lang/playbook"
	"volant/internal/py/value"
)

// OwnTask is a task of Volant's that has the login and the variables of a play.
type OwnTask struct{ Name, Module string }

// ownTaskIgnores are the keywords of a play that do not apply to an OwnTask. They may need facts,
// or change what its result means.
var ownTaskIgnores = []playbook.Keyword{
	playbook.Environment, playbook.ModuleDefaults, playbook.NoLog, playbook.CheckMode, playbook.IgnoreErrors, playbook.IgnoreUnreachable,
	playbook.AnyErrorsFatal, playbook.Throttle, playbook.Debugger,
}

// onlyTask appends Options.OnlyTask.
func (p *Plan) onlyTask(at **Step) error {
	isIgnored := func(s playbook.Setting) bool { return slices.Contains(ownTaskIgnores, s.Key) }
	p.Play.Keywords, p.Play.Conditional = slices.DeleteFunc(slices.Clone(p.Play.Keywords), isIgnored), nil

	t, own := p.gatherTask(), p.opts.OnlyTask
	t.Action, t.Resolved, t.Args = own.Module, own.Module, value.NewDict(0)
	t.Keywords.Set(playbook.Name, own.Name, value.Pos{})
	t.Keywords.Set(playbook.Timeout, int64(0), value.Pos{})
	_, err := p.implied(at, t)
	return err
}
