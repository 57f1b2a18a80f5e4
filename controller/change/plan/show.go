package plan

import (
	"cmp"
	"strings"

	"volant/controller/events"
	"volant/controller/lang/playbook"
	"volant/internal/py/value"
)

// Bounds of the texts of an entry.
const (
	maxArguments = 4 << 10
	maxDiff      = 64 << 10
	maxLabel     = 200
)

// texts are the parts of an entry that are made of rendered values. They have no secrets.
type texts struct {
	item, args, diff        string
	environment, becomeUser string
	withheld                string // a sentence about what is left out
}

// all returns the texts in which the name of a host may appear.
func (s *texts) all() []*string {
	return []*string{&s.item, &s.args, &s.diff, &s.environment, &s.becomeUser}
}

// show returns the texts of an item. args are its arguments, which may contain UnknownValue, or be
// nil. hidden says that the item has text that must not be shown.
func (c *Collector) show(it *Item, t *Trial, args *value.Dict) (s texts, hidden bool) {
	if t.NoLog {
		return texts{withheld: "The details are hidden by no_log."}, true
	}
	outcome := *it.Outcome
	outcome.Args = args
	shown := c.secrets.Show(it.Host, &outcome, t.Label)
	s.diff = shortened(strings.ReplaceAll(withoutTmp(shown.Diff), it.Project.Dir+"/", ""), maxDiff)
	s.args, s.becomeUser = shortened(shown.Args, maxArguments), it.BecomeUser
	switch {
	case shown.Private:
		s.withheld = "The content is hidden because the file is not known to be readable by everyone."
	case s.diff == "" && len(it.Effect(it.Outcome.Value)) > 0:
		s.withheld = "The differences are in secrets."
	default:
		s.item = shortened(shown.Label, maxLabel)
	}
	return s, shown.Private
}

// fill sets the texts of an entry when the run has ended, and more secrets are known.
func (c *Collector) fill(e *Entry, s texts) {
	hide := c.secrets.Hide
	e.Item, e.Args, e.Diff = hide(s.item), hide(s.args), hide(s.diff)
	e.Environment, e.BecomeUser = hide(s.environment), hide(s.becomeUser)
	e.Reason = strings.TrimSpace(e.Reason + " " + s.withheld)
}

func (c *Collector) holdsSecret(host string, text []byte) bool {
	if c.key.secret { // then it makes no difference
		return false
	}
	s := string(text)
	return c.secrets.For(host).Hide(s) != s || mayAssignSecret(s)
}

func (c *Collector) hideTask(t Task) Task {
	t.Name, t.Play = c.secrets.Hide(t.Name), c.secrets.Hide(t.Play)
	return t
}

// failure describes a result that may end the run of a host.
func (c *Collector) failure(r events.Result) *Failure {
	f := &Failure{Unreachable: r.Status == events.Unreachable, Task: Task{Name: r.Task.Name, Module: r.Task.Action}}
	if t, ok := r.Task.Source.(*playbook.Task); ok {
		f.Task = c.describe(&Item{Identity: c.sources.Project.Identify(c.play, t), Project: c.sources.Project, Play: c.play, Task: t, Shown: r.Task})
	}
	result := r.Value
	if items, ok := result.Lookup("results").(*value.List); ok {
		for _, item := range items.Items {
			if d, ok := item.(*value.Dict); ok && (d.Bool("failed") || d.Bool("unreachable")) {
				result = d
				break
			}
		}
	}
	f.Message = "The details are hidden by no_log."
	if !r.Task.NoLog && !r.Value.Bool("_ansible_no_log") {
		text := value.Str(cmp.Or(result.Lookup("msg"), result.Lookup("reason"), "The task failed."))
		f.Message = shortened(c.secrets.For(r.Host).Hide(text), maxArguments)
	}
	return f
}
