package compile

import (
	"slices"

	"volant/controller/lang/playbook"
	"volant/internal/py/value"
)

// scriptIgnores are the keywords of a play that do not apply to Options.OnlyScript. They may need
// facts, or hide its output.
var scriptIgnores = []playbook.Keyword{playbook.Environment, playbook.ModuleDefaults, playbook.Become, playbook.NoLog, playbook.CheckMode}

// onlyScript appends the task of Options.OnlyScript, which connects as the play's tasks do.
func (p *Plan) onlyScript(at **Step) error {
	isIgnored := func(s playbook.Setting) bool { return slices.Contains(scriptIgnores, s.Key) }
	p.Play.Keywords = slices.DeleteFunc(slices.Clone(p.Play.Keywords), isIgnored)

	t := p.gatherTask()
	t.Action, t.Resolved = "shell", "ansible.builtin.shell"
	t.Args = value.DictOf("cmd", &value.Template{Text: p.opts.OnlyScript})
	t.Keywords.Set(playbook.IgnoreErrors, true, value.Pos{}) // later plays and batches must run
	t.Keywords.Set(playbook.IgnoreUnreachable, true, value.Pos{})
	_, err := p.implied(at, t)
	return err
}
