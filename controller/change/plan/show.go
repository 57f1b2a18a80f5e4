package plan

import (
	"cmp"
	"strings"

	"volant/controller/change/plan/redact"
	"volant/controller/project/lang/playbook"
	"volant/controller/report/events"
	"volant/controller/report/record"
	"volant/internal/py/pyjson"
	"volant/internal/py/value"
)

// Bounds of the texts of an entry.
const (
	maxMessage = 4 << 10
	maxDiff    = 64 << 10
	maxLabel   = 200
)

// texts are the parts of an entry that are made of rendered values. They have no secrets.
type texts struct {
	item, args, diff        string
	environment, becomeUser string
	withheld                Withheld
	shortened               bool // see Entry.Shortened
	// privateDiff is the masked diff of a private file, if Collector.PrivateDiffs is set. It also has what diff shows.
	privateDiff string
}

// all returns the texts in which the name of a host may appear.
func (s *texts) all() []*string {
	return []*string{&s.item, &s.args, &s.diff, &s.environment, &s.becomeUser, &s.privateDiff}
}

// show returns the texts of an item. args are its arguments, which may contain UnknownValue, or be
// nil. hidden says that the item has text that is left out as a whole.
func (c *Collector) show(it *Item, t *Trial, args *value.Dict) (s texts, hidden bool) {
	m := c.masker(it)
	if t.NoLog {
		s.args, _ = m.JSON(literalDestinations(it.Task), redact.Arguments{})
		s.withheld = withheldNoLog
		return s, true
	}
	if it.Mark.HidesArguments() {
		s.args, _ = m.JSON(unmarkedPaths(it.Mark, args), redact.Arguments{})
		s.becomeUser, s.withheld = m.Name(it.BecomeUser), withheldByMark(it.Mark.Reason)
		return s, true
	}
	outcome := events.Outcome{Args: args}
	if it.Outcome != nil {
		outcome.Value, outcome.Files = it.Outcome.Value, it.Outcome.Files
	}
	diffs, noDiff := record.Diffs(outcome.Value), it.noDiff(t) || it.Mark != nil
	if t.Findings.ReplacesDiff {
		diffs = nil
	}
	// A task that did not reach its file has only text from the project.
	private := record.PrivateFile(&outcome) && (outcome.Files != nil || len(diffs) > 0 || args.Has("mode"))
	switch {
	case noDiff && (args.Has("dest") || args.Has("path") || private):
		args, hidden = withoutContent(args)
	case private:
		args, hidden = withLiteralContent(it, m, args)
	}
	s.args, s.shortened = m.JSON(args, redact.Arguments{Shell: it.short() != "command", Secret: c.noLogOptions(it, outcome.Value)})
	if it.Environment.Len() > 0 {
		s.environment, _ = m.JSON(it.Environment, redact.Arguments{})
	}
	s.becomeUser = m.Name(it.BecomeUser)
	if !noDiff {
		hidden = c.showDiffs(&s, m, it, diffs, private) || hidden
		found := t.Findings.text(m, s.diff)
		s.diff = found + s.diff
		if s.privateDiff != "" {
			s.privateDiff = found + s.privateDiff
		}
	}
	switch {
	case it.Mark != nil:
		s.withheld, hidden = withheldByMark(it.Mark.Reason), true
	case hidden && noDiff:
		s.withheld = withheldNoDiff
	case hidden:
		s.withheld = withheldPrivate
	case t.Label != nil: // it often has the content
		s.item = shortened(m.Label(t.Label, args, s.args), maxLabel)
	}
	return s, hidden
}

// showDiffs sets the diffs of an item. It reports whether the content of a private file is left out.
func (c *Collector) showDiffs(s *texts, m *redact.Task, it *Item, diffs []*value.Dict, private bool) (hidden bool) {
	var shown, secret strings.Builder
	for _, d := range diffs {
		before, _ := d.Str("before")
		after, _ := d.Str("after")
		prepared, _ := d.Str("prepared")
		text := record.DiffText(it.short(), d)
		if !private || before == after && prepared == "" {
			text = m.Diff(text, before, after)
			shown.WriteString(text)
			secret.WriteString(text)
			continue
		}
		hidden = true
		shown.WriteString(m.Diff(redact.PublicKeys(text)))
		if c.PrivateDiffs {
			secret.WriteString(m.PrivateDiff(text, before, after))
		}
	}
	portable := func(diff string) string {
		return shortened(record.Printable(strings.ReplaceAll(withoutTmp(diff), it.Project.Dir+"/", "")), maxDiff)
	}
	s.diff = portable(shown.String())
	if hidden && c.PrivateDiffs {
		s.privateDiff = portable(secret.String())
	}
	return hidden
}

// fill sets the texts of an entry when the run has ended, and more secrets are known.
func (c *Collector) fill(e *Entry, s texts) {
	m := c.secrets.Task("", nil)
	again := func(object string, shell bool) string {
		v, _ := pyjson.DecodeString(object) // nil for ""
		d, ok := v.(*value.Dict)
		if !ok {
			return m.Again(object)
		}
		object, _ = m.JSON(d, redact.Arguments{Shell: shell, Masked: true})
		return object
	}
	e.Item, e.Args, e.Diff = m.Again(s.item), again(s.args, true), m.DiffAgain(s.diff)
	e.PrivateDiff = m.DiffAgain(s.privateDiff)
	e.Environment, e.BecomeUser = again(s.environment, false), m.Name(s.becomeUser)
	e.Reason, e.Withheld, e.Shortened = strings.TrimSpace(m.Again(e.Reason)), s.withheld, s.shortened
}

// failure describes a result that may end the run of a host.
func (c *Collector) failure(r events.Result) *Failure {
	f := &Failure{Unreachable: r.Status == events.Unreachable, Task: Task{Name: r.Task.Name, Module: r.Task.Action}}
	if t, ok := r.Task.Source.(*playbook.Task); ok {
		f.Task = c.describe(&Item{Identity: c.sources.Project.Identify(c.play, t), Project: c.sources.Project, Play: c.play, Task: t, Shown: r.Task, Host: r.Host})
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
	f.Message = withheldNoLog.sentence()
	switch {
	case r.Task.NoLog, r.Value.Bool("_ansible_no_log"):
	case r.Mark != nil && !f.Unreachable:
		f.Message = r.Mark.Reason.Sentence()
	default:
		text := value.Str(cmp.Or(result.Lookup("msg"), result.Lookup("reason"), "The task failed."))
		f.Message = shortened(c.secrets.Task(r.Host, nil).Message(text), maxMessage)
	}
	return f
}
