package compile

import (
	"maps"
	"slices"

	"volant/controller/project/lang/playbook"
	"volant/internal/py/value"
)

// inspectionIgnores are the keywords of a play that do not apply to Options.Inspection. They may
// need facts, or hide its result.
var inspectionIgnores = []playbook.Keyword{playbook.Environment, playbook.ModuleDefaults, playbook.NoLog, playbook.CheckMode}

// inspection appends the task of Options.Inspection, which connects as the play's tasks do.
func (p *Plan) inspection(at **Step) error {
	only := p.opts.Inspection
	isIgnored := func(s playbook.Setting) bool {
		return slices.Contains(inspectionIgnores, s.Key) || (s.Key == playbook.Become && !only.Become)
	}
	p.Play.Keywords = slices.DeleteFunc(slices.Clone(p.Play.Keywords), isIgnored)

	t := p.gatherTask()
	t.Action, t.Resolved, t.Args = only.Module, only.Module, value.NewDict(len(only.Args))
	for _, name := range slices.Sorted(maps.Keys(only.Args)) {
		t.Args.Set(name, &value.Template{Text: only.Args[name]})
	}
	t.Keywords.Set(playbook.IgnoreErrors, true, value.Pos{}) // later plays and batches must run
	t.Keywords.Set(playbook.IgnoreUnreachable, true, value.Pos{})
	_, err := p.implied(at, t)
	return err
}
