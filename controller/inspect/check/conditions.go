package check

import (
	"iter"
	"slices"
	"strings"

	"volant/actions"
	"volant/controller/project/compat"
	"volant/controller/project/lang/jinja"
	"volant/controller/project/lang/playbook"
	"volant/controller/project/lang/template"
	"volant/controller/project/usererr"
	"volant/internal/py/value"
)

// olderBehavior follows a message about something that ansible-core accepted before 2.19.
const olderBehavior = " ansible-core 2.16 to 2.18 accept this; to run it as they do, set core_behavior under [volant] in ansible.cfg."

// conditions checks the conditions of a task. A broken one is a problem only if every run fails at
// it, and a warning otherwise.
func (w *watching) conditions(t *playbook.Task, kw playbook.Keywords) {
	fatal := failureIsFatal(t, kw)
	withoutWhen := slices.DeleteFunc(kw.Clone(), func(s playbook.Setting) bool { return s.Key == playbook.When })
	w.conditionList("when", kw.List(playbook.When), kw.PosOf(playbook.When), fatal && w.alwaysRuns(t, withoutWhen))

	fatal = fatal && w.alwaysRuns(t, kw)
	for _, k := range []playbook.Keyword{playbook.ChangedWhen, playbook.FailedWhen, playbook.Until} {
		w.conditionList(k.String(), kw.List(k), kw.PosOf(k), fatal)
		w.commandOutput(t, k.String(), kw.List(k))
	}
	if playbook.Is(t.ActionName(), "assert") {
		that := []any{t.Args.Lookup("that")}
		if list, ok := that[0].(*value.List); ok {
			that = list.Items
		}
		w.conditionList("condition", that, t.Pos, fatal && !kw.Has(playbook.FailedWhen))
	}
	if strings.HasPrefix(t.Meta(), "end_") {
		w.mayEnd[playOf(t)] = true
	}
}

// conditionList checks conditions that are evaluated until one is false.
func (w *watching) conditionList(keyword string, list []any, pos value.Pos, fatal bool) {
	for _, cond := range list {
		at := pos
		if t, ok := cond.(*value.Template); ok {
			at = t.Pos
		}
		if err := w.evaluate(cond, at); err != nil {
			w.brokenCondition(keyword, cond, err, at, fatal)
		} else {
			w.nonBoolean(keyword, cond, at)
		}
		fatal = fatal && cond == true
	}
}

// needsBoolean reports whether a condition of another type fails.
func (w *watching) needsBoolean() bool {
	return w.c.Config.Behavior.Has(compat.ConditionsNeedBoolean) && w.c.Config.RejectsBrokenConditionals()
}

// outputTests has, by a key of a command's result, the test that makes a boolean of it.
var outputTests = map[string]string{
	"rc": "!= 0", "stdout": "!= ''", "stderr": "!= ''", "stdout_lines": "!= []", "stderr_lines": "!= []",
}

// commandOutput warns about conditions such as `failed_when: result.stderr`. Check mode does not
// evaluate them, so volant compare cannot find them.
func (w *watching) commandOutput(t *playbook.Task, keyword string, conditions []any) {
	isCommand := slices.Contains([]string{"command", "shell", "raw", "script"}, actions.Short(t.Resolved))
	if !isCommand || !w.needsBoolean() {
		return
	}
	for _, cond := range conditions {
		text, _ := value.Text(cond)
		text = strings.TrimSpace(text)
		variable, key, _ := strings.Cut(text, ".")
		if test := outputTests[key]; test != "" && variable == t.Keywords.Text(playbook.Register) {
			w.c.warn(keyword+": `"+text+"` is never a boolean, so the task fails if this is evaluated. Write `"+text+" "+test+"`."+olderBehavior,
				value.PosOf(cond))
		}
	}
}

// nonBoolean warns about a condition whose value can come from an operation that never gives a
// boolean.
func (w *watching) nonBoolean(keyword string, cond any, pos value.Pos) {
	t, isText := cond.(*value.Template)
	if !isText || !w.needsBoolean() {
		return
	}
	source, delimited := strings.CutPrefix(strings.TrimSpace(t.Text), "{{")
	if delimited {
		source = strings.TrimSuffix(source, "}}")
	}
	n, found := jinja.FindNonBoolean(source)
	if !found || (delimited && !n.Number) { // a template may give the text of a condition, or a list of them
		return
	}
	when := "if this is evaluated"
	if n.Partial {
		when = "if that operand decides the result"
	}
	rewrite := "Write `(...) is truthy`."
	switch n.Operation {
	case "| length", "| count":
		rewrite = "Write `" + n.Operation + " > 0`."
	case "| int", "| float":
		rewrite = "Write `" + n.Operation + " != 0`."
	case "| regex_search":
		rewrite = "Write `is search(...)`."
	}
	w.c.warn(keyword+": `"+n.Operation+"` never gives a boolean, so the task fails "+when+". "+rewrite+olderBehavior, pos)
}

// evaluate returns the error of a condition, if the text alone decides it: its syntax, and the type
// of a constant.
func (w *watching) evaluate(cond any, pos value.Pos) error {
	if cond == nil {
		return nil
	}
	variables := &noVars{}
	options := template.ScopeOptions{Basedir: w.c.Dir, Sink: placed{w.c, pos, variables}}
	_, err := w.c.Engine.Scope(w.ctx, variables, options).Condition(cond)
	if err == nil || len(variables.read) > 0 {
		return nil
	}
	if t, ok := cond.(*value.Template); ok && !constant(t.Text) && !isSyntaxError(err) {
		return nil
	}
	return err
}

func (w *watching) brokenCondition(keyword string, cond any, err error, pos value.Pos, fatal bool) {
	text := keyword + ": " + usererr.Brief(err)
	unknownPlugin := strings.Contains(text, "No filter named") || strings.Contains(text, "No test named")
	if unknownPlugin && !fatal {
		return // Preflight warns about it
	}
	if w.c.Config.Behavior.Has(compat.ConditionsNeedBoolean) && acceptedBefore(cond, err) {
		text = sentence(text) + olderBehavior
	}
	if fatal {
		w.c.problem(&usererr.Error{Msg: text, Pos: pos}, pos)
	} else {
		w.c.warn(sentence(text)+" The task fails if this is evaluated.", pos)
	}
}

// acceptedBefore reports whether ansible-core before 2.19 accepts a condition that gave err. It
// rendered templates in a condition first, and accepted a result of any type.
func acceptedBefore(cond any, err error) bool {
	if !isSyntaxError(err) {
		return strings.Contains(usererr.Verbose(err), "ALLOW_BROKEN_CONDITIONALS")
	}
	t, ok := cond.(*value.Template)
	if !ok || !strings.Contains(usererr.Brief(err), "Template delimiters are not supported") {
		return false
	}
	_, err = jinja.Compile(t.Text, "", anyPlugin{}, jinja.Options{})
	return err == nil
}

// anyPlugin has every filter and test, so that only the syntax of a template is checked.
type anyPlugin struct{}

// Filter implements jinja.Table.
func (anyPlugin) Filter(string) (*jinja.Plugin, bool) { return &jinja.Plugin{}, true }

// Test implements jinja.Table.
func (anyPlugin) Test(string) (*jinja.Plugin, bool) { return &jinja.Plugin{}, true }

// Global implements jinja.Table.
func (anyPlugin) Global(string) (any, bool) { return nil, false }

func isSyntaxError(err error) bool { return strings.Contains(usererr.Brief(err), "Syntax error in") }

// constant reports whether an expression names no variable, function, filter
// or test.
func constant(text string) bool {
	quote := byte(0)
	word := ""
	for i := 0; i <= len(text); i++ {
		c := byte(' ')
		if i < len(text) {
			c = text[i]
		}
		switch {
		case quote != 0:
			switch c {
			case '\\':
				i++
			case quote:
				quote = 0
			}
			continue
		case c == '\'' || c == '"':
			quote = c
		case c == '|' || (c == '{' && i+1 < len(text) && text[i+1] != '\'' && text[i+1] != '"' && text[i+1] != '}'):
			return false
		case c == '_' || (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z'):
			word += string(c)
			continue
		}
		switch word {
		case "", "true", "True", "false", "False", "none", "None", "and", "or", "not", "in":
		default:
			if strings.Trim(word, "0123456789") != "" {
				return false
			}
		}
		word = ""
	}
	return true
}

// noVars has no variables, and notes those that were asked for.
type noVars struct{ read []string }

// Lookup implements template.Vars. It hides the functions that call lookups, which may run
// programs.
func (v *noVars) Lookup(name string) (_ any, marked, ok bool) {
	v.read = append(v.read, name)
	return nil, false, name == "lookup" || name == "query" || name == "q"
}

// Names implements template.Vars.
func (*noVars) Names() iter.Seq[string] { return func(func(string) bool) {} }
