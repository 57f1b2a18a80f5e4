package events

import (
	"slices"

	"volant/controller/project/usererr"
	"volant/internal/masking"
	"volant/internal/py/value"
)

// Masked returns a callback that passes events to c without registered secrets in their results,
// templated names and custom statistics.
// It is enough for a callback that prints through a Display, which masks all other text.
func Masked(m *masking.Masker, c Callback) Callback { return masked{m: m, next: c} }

// MaskedData is Masked for a callback that writes data for programs. It also masks all names
// and arguments. Host names, statuses and counts remain.
func MaskedData(m *masking.Masker, c Callback) Callback { return masked{m: m, next: c, data: true} }

type masked struct {
	m    *masking.Masker
	next Callback
	data bool
}

// Event implements Callback.
func (c masked) Event(e Event) {
	if c.m.Active() {
		e = c.mask(e)
	}
	c.next.Event(e)
}

// Flush implements Flusher.
func (c masked) Flush() {
	if f, ok := c.next.(Flusher); ok {
		f.Flush()
	}
}

func (c masked) mask(e Event) Event {
	switch e := e.(type) {
	case Result:
		e.Task, e.Outcome = c.task(e.Task), c.outcome(e.Host, e.Outcome)
		return e
	case Item:
		return Item{e.Host, c.task(e.Task), c.outcome(e.Host, e.Outcome)}
	case FileDiff:
		return FileDiff{e.Host, c.task(e.Task), c.outcome(e.Host, e.Outcome)}
	case Retry:
		return Retry{e.Host, c.task(e.Task), c.outcome(e.Host, e.Outcome)}
	case AsyncPoll:
		return AsyncPoll{e.Host, c.task(e.Task), c.outcome(e.Host, e.Outcome)}
	case AsyncOK:
		return AsyncOK{e.Host, c.task(e.Task), c.outcome(e.Host, e.Outcome)}
	case AsyncFailed:
		return AsyncFailed{e.Host, c.task(e.Task), c.outcome(e.Host, e.Outcome)}
	case Include:
		e.Label = c.m.MaskValue(e.Label)
		if c.data {
			e.File, e.Vars = c.m.MaskField(e.File), c.m.MaskDict(e.Vars)
		}
		return e
	case PlayStart:
		if c.data {
			play := *e.Play
			play.Name = c.m.MaskField(play.Name)
			return PlayStart{&play}
		}
	case TaskStart:
		return TaskStart{c.task(e.Task)}
	case Notify:
		if c.data || e.Templated {
			e.Handler = NameMasker(c.m, e.Templated).MaskField(e.Handler)
		}
		return e
	case StatsReady:
		return StatsReady{MaskedStats(c.m, e.Stats)}
	}
	return e
}

// NameMasker returns the Masker for the name of a task or handler. A template can put any host's secret
// into a name. Short secrets of hosts do not change other names.
func NameMasker(m *masking.Masker, templated bool) *masking.Masker {
	if templated {
		return m.ForAll()
	}
	return m
}

func (c masked) task(t *Task) *Task {
	if t == nil || !c.data && !t.Templated {
		return t
	}
	out, m := *t, NameMasker(c.m, t.Templated)
	out.Name, out.Bare = m.MaskField(t.Name), m.MaskField(t.Bare)
	return &out
}

func (c masked) outcome(host string, o *Outcome) *Outcome {
	m := c.m.For(host)
	if o = maskedOutcome(m, o); c.data && o != nil {
		o.Args = m.MaskDict(o.Args)
		if o.Keywords != nil {
			o.Keywords = maskedKeywords{m, o.Keywords}
		}
	}
	return o
}

type maskedKeywords struct {
	m *masking.Masker
	Keywords
}

func (k maskedKeywords) Rendered() *value.Dict { return k.m.MaskDict(k.Keywords.Rendered()) }

// maskedOutcome returns a copy of o without registered secrets in its result and messages.
func maskedOutcome(m *masking.Masker, o *Outcome) *Outcome {
	if o == nil {
		return nil
	}
	out := *o
	out.Value, out.Err = m.MaskDict(o.Value), usererr.Rewrite(o.Err, m.MaskField)
	out.Warnings, out.Deprecations = slices.Clone(o.Warnings), slices.Clone(o.Deprecations)
	for i := range out.Warnings {
		w := &out.Warnings[i]
		w.Msg, w.Help, w.Excerpt, w.Cause = m.MaskField(w.Msg), m.MaskField(w.Help), m.MaskField(w.Excerpt), usererr.Rewrite(w.Cause, m.MaskField)
	}
	for i := range out.Deprecations {
		d := &out.Deprecations[i]
		d.Msg, d.Help, d.Excerpt = m.MaskField(d.Msg), m.MaskField(d.Help), m.MaskField(d.Excerpt)
	}
	return &out
}

// MaskedStats returns s without registered secrets in the custom statistics, which may come from any host.
func MaskedStats(m *masking.Masker, s *Stats) *Stats {
	out := &Stats{hosts: s.hosts, custom: value.NewDict(s.custom.Len())}
	for host, v := range s.custom.All() {
		out.custom.Set(host, m.ForAll().MaskValue(v))
	}
	return out
}
