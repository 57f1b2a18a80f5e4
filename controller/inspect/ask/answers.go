package ask

import (
	"cmp"
	"crypto/sha256"
	"slices"
	"strings"

	"volant/controller/report/events"
	"volant/controller/report/record"
	"volant/internal/py/value"
	"volant/internal/shorten"
	"volant/internal/updates"
)

// Answer is the answer of one host.
type Answer struct {
	Host    string `json:"host"`
	Text    string `json:"answer,omitempty"`
	Matches bool   `json:"matches"`
	Error   string `json:"error,omitempty"` // why there is no answer

	details *Details // shared by the hosts with equal details
}

// Answers collects the answers of a run. It implements events.Callback.
type Answers struct {
	List []Answer

	details map[[sha256.Size]byte]*Details // by digest
}

// maxAnswer bounds what is kept of an answer.
const maxAnswer = 300

// Event implements events.Callback.
func (a *Answers) Event(e events.Event) {
	r, ok := e.(events.Result)
	if !ok {
		return
	}
	out := Answer{Host: r.Host}
	v := r.Value
	if v == nil {
		v = value.NewDict(0)
	}
	text := func(key string) string {
		s, _ := v.Str(key)
		return shorten.Text(record.Cell(s), maxAnswer, "...")
	}
	if r.Status == events.OK {
		out.Text, out.Matches, out.Error = text("answer"), v.Lookup("matches") == true, text("unknown")
		if report, ok := v.Str("report"); ok && out.Error == "" {
			out.details = a.share(out.Text, detailsOf(updates.Decode(report)))
		}
	} else {
		out.Error = text("msg")
		if out.Error == "" && r.Err != nil {
			out.Error = record.Cell(r.Err.Error())
		}
		if r.Status == events.Unreachable { // what stands before the cause has the host's address
			out.Error = "unreachable: " + out.Error[strings.LastIndex(out.Error, ": ")+1:]
			out.Error = strings.ReplaceAll(strings.TrimSuffix(out.Error, ": "), ":  ", ": ")
		}
		out.Error = cmp.Or(out.Error, "unreachable")
	}
	a.List = append(a.List, out)
}

// share returns the one copy of details that is kept for all hosts that have them.
func (a *Answers) share(answer string, details *Details) *Details {
	key := digest(answer, *details)
	if known := a.details[key]; known != nil {
		known.merge(details)
		return known
	}
	if a.details == nil {
		a.details = map[[sha256.Size]byte]*Details{}
	}
	a.details[key] = details
	return details
}

// Group is a set of hosts with the same answer.
type Group struct {
	Text    string   `json:"answer,omitempty"`
	Matches bool     `json:"matches"`
	Error   string   `json:"error,omitempty"`
	Hosts   []string `json:"hosts"`
	Details *Details `json:"details,omitempty"`
}

// Groups returns the groups of equal answers: matching ones first, then the largest.
func (a *Answers) Groups() []*Group {
	found := map[Answer]*Group{}
	out := []*Group{}
	for _, it := range a.List {
		key := it
		key.Host = ""
		g := found[key]
		if g == nil {
			g = &Group{Text: it.Text, Matches: it.Matches, Error: it.Error, Details: it.details}
			found[key] = g
			out = append(out, g)
		}
		g.Hosts = append(g.Hosts, it.Host)
	}
	rank := func(g *Group) int {
		switch {
		case g.Error != "":
			return 2
		case g.Matches:
			return 0
		}
		return 1
	}
	slices.SortStableFunc(out, func(a, b *Group) int {
		return cmp.Or(cmp.Compare(rank(a), rank(b)), cmp.Compare(len(b.Hosts), len(a.Hosts)), strings.Compare(a.Text, b.Text))
	})
	return out
}

// Matching returns the hosts that match.
func (a *Answers) Matching() []string {
	var out []string
	for _, it := range a.List {
		if it.Matches {
			out = append(out, it.Host)
		}
	}
	return out
}

// Result is what `volant ask --json` prints.
type Result struct {
	Question string   `json:"question"`
	Asked    int      `json:"asked"`
	Matching int      `json:"matching"`
	Answers  []*Group `json:"answers"`
}

// Result returns the answers to a question.
func (a *Answers) Result(q *Question) *Result {
	return &Result{Question: q.Text, Asked: len(a.List), Matching: len(a.Matching()), Answers: a.Groups()}
}
