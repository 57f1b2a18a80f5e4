package runlog

import (
	"bytes"
	"slices"
	"strings"

	"volant/controller/report/record"
)

// Results returns the values of Query.Result.
func Results() []string {
	return []string{"failed", "unreachable", "rescued", "ignored", "changed", "ok", "skipped", "warning"}
}

// outcomes are in the order of Results.
const outcomes = "furic.s"

type filter struct {
	hosts   map[string]bool // nil for all
	outcome byte            // 0 for all
	warning bool
	text    string   // in lower case
	words   [][]byte // of text, that a matching line of the record must contain
	lower   []byte
}

func (l *Log) newFilter(q Query) *filter {
	f := &filter{text: strings.ToLower(q.Text), warning: q.Result == "warning"}
	if i := slices.Index(Results(), q.Result); i >= 0 && !f.warning {
		f.outcome = outcomes[i]
	}
	if q.Host != "" {
		f.hosts = map[string]bool{q.Host: true}
		if l.Hosts != nil && !slices.Contains(l.Hosts.Hosts, q.Host) {
			for _, h := range l.Members(q.Host) {
				f.hosts[h] = true
			}
		}
	}
	for word := range strings.FieldsFuncSeq(f.text, func(r rune) bool { return (r < 'a' || r > 'z') && (r < '0' || r > '9') }) {
		if !strings.Contains(addedWords, word) {
			f.words = append(f.words, []byte(word))
		}
	}
	return f
}

func (f *filter) host(name string) bool { return f.hosts == nil || f.hosts[name] }

func (f *filter) result(outcome byte, e entry) bool {
	if f.warning {
		return slices.ContainsFunc(e.parts, func(p part) bool { return p.style == warning })
	}
	return f.outcome == 0 || f.outcome == outcome
}

func (f *filter) found(s string) bool {
	return f.text != "" && strings.Contains(strings.ToLower(s), f.text)
}

func (f *filter) matches(outcome byte, e entry, host string) bool {
	return f.found(host) || f.found(Word(outcome)) || f.found(e.label) || f.found(e.item) || f.found(e.via) ||
		slices.ContainsFunc(e.parts, func(p part) bool { return f.found(p.text) })
}

// mayMatch rules out most lines of a record without parsing them.
func (f *filter) mayMatch(raw []byte) bool {
	f.lower = append(f.lower[:0], raw...)
	for i, c := range f.lower {
		if 'A' <= c && c <= 'Z' {
			f.lower[i] = c + 'a' - 'A'
		}
	}
	return !slices.ContainsFunc(f.words, func(word []byte) bool { return !bytes.Contains(f.lower, word) })
}

// view counts the hosts of a fold that pass the filter. It returns nil if the fold has no row that can.
func (f *filter) view(fold *Fold) *View {
	var counts [256]int
	for i, c := range fold.outcomes {
		if f.host(fold.hosts[i]) {
			counts[c]++
		}
	}
	v := &View{Fold: fold}
	for i := len(outcomes) - 1; i >= 0; i-- {
		if c := outcomes[i]; counts[c] > 0 {
			v.Counts = append(v.Counts, Count{Word(c), wordIn(fold.Check, c), counts[c]})
		}
	}
	v.urgent = counts[record.Failed]+counts[record.Unreachable] > 0 || fold.Kind != Task
	v.Open = v.urgent || counts[Rescued]+counts[record.Ignored]+counts[record.Changed] > 0 || fold.output || fold.Warnings || f.narrow()
	hasItem := f.outcome != 0 && fold.items[f.outcome]
	switch {
	case f.warning && !fold.Warnings:
		return nil
	case fold.Kind != Task:
		if fold.Lines == 0 && (fold.Kind != Play || f.narrow() || f.hosts != nil) {
			return nil
		}
	case fold.task.Implicit && fold.Lines == 0,
		f.hosts != nil && len(v.Counts) == 0 && !slices.ContainsFunc(fold.hosts, f.host),
		f.hosts != nil && len(v.Counts) == 0 && fold.Wall > 0,
		f.outcome != 0 && counts[f.outcome] == 0 && !hasItem:
		return nil
	}
	return v
}

// narrow reports whether the filter selects rows by their content.
func (f *filter) narrow() bool { return f.outcome != 0 || f.warning || f.text != "" }
