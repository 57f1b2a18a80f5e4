package task

import (
	"context"
	"strings"

	"volant/actions"
	"volant/controller/project/lang/playbook"
	"volant/controller/project/lang/template"
	"volant/controller/project/lang/trust"
	"volant/internal/py/value"
)

// What an action reads on the controller is checked here, as late as possible. actions.Task.MayRead
// and the controller's Find check a name before they test whether the file exists, since that alone
// would leak information to the host that named it.

// mayRead returns an error when text of a managed host, in the argument arg,
// chose the controller file name. A host may influence the names of files,
// see template.SafeName.
func (it *item) mayRead(arg, name string) error {
	if template.SafeName(name) {
		return nil
	}
	return it.mayChoose(arg, name)
}

// mayChoose is mayRead for files that no host may influence, wherever they
// are: those that are sent to it.
func (it *item) mayChoose(arg, name string) error {
	if !it.args.Marked[arg] || trust.Known(name) || it.firstWord(arg, name) {
		return nil
	}
	what := "'" + arg + "'"
	if arg == "_raw_params" {
		what = "file"
	}
	msg := "the " + what + " of this task was named by a managed host, and hosts may not select files on the controller: " + value.Repr(name)
	if source := it.args.Source[arg]; source != "" {
		msg += ". " + template.Advice(source, it.sourceOf(source))
	}
	return &actions.Failure{Msg: msg}
}

// firstWord reports whether name is what the operator wrote as the first word of
// an argument, where a host's text follows only behind it:
// script: /srv/check.sh {{ answer.stdout }}
func (it *item) firstWord(arg, name string) bool {
	t, ok := it.raw.Lookup(arg).(*value.Template)
	for range maxAliases {
		if !ok {
			return false
		}
		variable, alone := onlyVariable(t.Text)
		if !alone {
			break
		}
		v, _, _ := it.vars.Lookup(variable)
		t, ok = v.(*value.Template)
	}
	if !ok {
		return false
	}
	word := firstWord(t.Text)
	// A call may do something, and must not be made again.
	if word == "" || strings.Contains(word, "(") {
		return false
	}
	out, untrusted, err := it.Scope(context.Background(), it.vars).Render(value.NewTemplate(word, t.Pos))
	if err != nil || out != name {
		return false
	}
	command := arg == "_raw_params" || arg == "cmd" // whose file a host may influence
	return !untrusted || command && template.SafeName(value.Str(out))
}

// maxAliases bounds how many variables firstWord follows to the text that the
// operator wrote.
const maxAliases = 8

// onlyVariable returns the variable that a template consists of: {{ name }}.
func onlyVariable(text string) (name string, ok bool) {
	name, ok = strings.CutPrefix(strings.TrimSpace(text), "{{")
	if !ok {
		return "", false
	}
	name, ok = strings.CutSuffix(name, "}}")
	name = strings.TrimSpace(name)
	return name, ok && playbook.CheckVariableName(name, value.Pos{}) == nil
}

// firstWord is the first word of a template's text, without the quotes around it.
func firstWord(text string) string {
	text = strings.TrimSpace(text)
	var quote byte
	depth := 0
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case c == '{':
			depth++
		case c == '}':
			depth--
		case depth > 0:
		case quote != 0:
			if c == quote {
				quote = 0
			}
		case c == '\'' || c == '"':
			quote = c
		case c == ' ' || c == '\t' || c == '\n':
			return unquoted(text[:i])
		}
	}
	return unquoted(text)
}

func unquoted(word string) string {
	if len(word) > 1 && (word[0] == '\'' || word[0] == '"') && strings.IndexByte(word[1:], word[0]) == len(word)-2 {
		return word[1 : len(word)-1]
	}
	return word
}

// trustVariable is the variable of a task that names others whose text the
// operator trusts in this task, whoever sent it. It says so where the task
// stands: what inventories or plays set under this name does not count.
const trustVariable = "volant_trust"

func (x *HostTask) trusted() []string {
	if x.Task.Vars == nil {
		return nil
	}
	switch v := x.Task.Vars.Lookup(trustVariable).(type) {
	case *value.Template:
		return []string{v.Text}
	case *value.List:
		return playbook.TextList(v)
	}
	return nil
}

// sourceOf says where a variable came from that a managed host sent, in words
// that follow its name.
func (x *HostTask) sourceOf(variable string) string {
	if variable == "ansible_facts" || strings.HasPrefix(variable, "ansible_") {
		return "facts of " + x.Host
	}
	t, ok := x.runner.registered.Load(variable)
	if !ok {
		return ""
	}
	task := t.(*playbook.Task)
	name := task.RawName()
	if name == "" {
		name = task.ActionName()
	}
	return "registered by the task " + value.Repr(name) + " at " + task.Pos.String()
}
