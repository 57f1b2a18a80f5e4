package plugins

import (
	"errors"
	"strings"

	"volant/actions"
	"volant/controller/project/lang/playbook"
	"volant/internal/py/value"
)

// running is the controller's side of a task, which describes it to an action plugin.
type running interface {
	// PluginTask returns the task as it was written, and the names of its connection and shell
	// plugins.
	PluginTask() (task *playbook.Task, connection, shell string)
	// PluginKeywords returns the keywords of the task with the inherited ones, as written; the
	// values of those that are rendered before an action runs; and the values that may hold a
	// host's text.
	PluginKeywords() (written playbook.Keywords, resolved *value.Dict, untrusted []any)
	// PluginLogin returns the result of reach.Host.PluginKeywords, and the named variables of the
	// host that the task connects to, rendered. untrusted are the values with text of a managed
	// host.
	PluginLogin(names []string) (keywords, variables *value.Dict, untrusted []any, err error)
	// PluginSetDiff says that the action has changed its task's diff keyword, as fact_diff does.
	PluginSetDiff(diff bool)
}

// task returns what every action reads of its task. objects.py asks for the rest.
func (b *bridge) task() *value.Dict {
	r := b.r
	task, connection, shell := b.running.PluginTask()
	search := task.SearchPath()
	if !strings.HasPrefix(task.Pos.File, "/") { // ansible-core's directory of an ad hoc task
		search = append(search, "")
	}
	return value.DictOf("reference", b.view.outline.refer(task), "search_path", value.Strings(search...),
		"action", r.Action, "async", int64(r.Async), "poll", int64(r.Poll),
		"check", r.Check, "diff", r.Diff, "verbosity", int64(r.Verbosity), "delegate_to", r.Delegate, "host", r.Hostname,
		"connection", connection, "shell", shell, "become", r.BecomeMethod)
}

// describe answers the question for a play, role, block or task.
func (b *bridge) describe(question *value.Dict) *value.Dict {
	thing, err := b.view.outline.thing(question)
	if err != nil {
		return refusal(err.Error())
	}
	d, suspect := b.view.outline.describe(thing)
	if task, _, _ := b.running.PluginTask(); thing == task {
		written, resolved, untrusted := b.running.PluginKeywords()
		suspect = append(suspect, untrusted...)
		action, _ := resolved.Str("resolved_action")
		d.Update(value.DictOf("keywords", writtenKeywords(written), "resolved", simple(resolved), "resolved_action", resolvedAction(action)))
	}
	return b.view.withForeign(d, suspect)
}

// login answers the question for what the play context and the connection are made of.
func (b *bridge) login(question *value.Dict) *value.Dict {
	keywords, variables, untrusted, err := b.running.PluginLogin(texts(question.Lookup("names")))
	if err != nil {
		return refusal(err.Error())
	}
	encoded, err := encode(variables, 0)
	if err != nil {
		return refusal(err.Error())
	}
	task, _, _ := b.running.PluginTask()
	d := value.DictOf("keywords", keywords, "variables", encoded, "force_handlers", forcesHandlers(task))
	return b.view.withForeign(d, untrusted)
}

func forcesHandlers(t *playbook.Task) bool {
	b, _ := t.Parent.(*playbook.Block)
	if b == nil || b.Play == nil {
		return false
	}
	force, _ := playbook.ToBool(b.Play.Keywords.Value(playbook.ForceHandlers))
	return force
}

// withForeign returns an answer that also tells the guard which texts in suspect are a managed
// host's. It judges them like facts, because a plugin reads them without being told to.
func (w *view) withForeign(d *value.Dict, suspect []any) *value.Dict {
	answer := value.DictOf("value", d)
	known, all := textsOf(suspect...), textsOf()
	if !known.untrusted {
		return answer
	}
	all.keep(value.ListOf(suspect...))
	foreign := &value.List{}
	for text := range all.own {
		if _, own := known.own[text]; !own {
			foreign.Items = append(foreign.Items, text)
		}
	}
	w.untrusted, w.s.tainted = true, true
	d.Set("foreign", foreign)
	answer.Set("foreign", value.ListOf(foreign, "ansible_facts"))
	return answer
}

// runningOf returns the controller's side of the task of an action.
func runningOf(r *actions.Run) (scoped, running, error) {
	s, hasScope := r.Controller.(scoped)
	t, hasTask := r.Controller.(running)
	if !hasScope || !hasTask {
		return nil, nil, errors.New("an action plugin in Python was called outside of a task")
	}
	return s, t, nil
}
