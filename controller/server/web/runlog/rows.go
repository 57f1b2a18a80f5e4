package runlog

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"

	"volant/controller/report/record"
)

// Row is a result or a message, with all hosts that had the same.
type Row struct {
	// ID is derived from the content, so it stays the same while hosts and rows are added.
	ID         string
	Result     string // see Word; "warning", or "" for other messages
	Label      string // what to show for it
	Item, Via  string
	At         int64 // of the first host
	Hosts      []string
	MoreHosts  int
	Lines      []Line
	TotalLines int // more than len(Lines) if the row is abridged
	Expanded   bool

	entry   entry // without the parts, if they can be read from source
	source  span
	outcome byte
	order   int // of the loop item
}

// Line is a line of a Row.
type Line struct {
	Number int // from 1
	Style  string
	Text   string
}

// maxRows bounds the rows of one fold.
const maxRows = 500_000

// reader parses the lines of folds for one page.
type reader struct {
	*Log
	file    *record.Reader
	filter  *filter
	segment int64 // that buf holds
	buf     []byte
	parsed  int // see cost
}

// cost estimates the work of parsing lines, in bytes.
func cost(lines, size int) int { return 500*lines + size }

func (r *reader) read(at span) ([]byte, error) {
	if r.buf == nil || r.segment != at.segment {
		var err error
		if r.buf, _, err = r.file.Segment(at.segment, r.buf[:0]); err != nil {
			r.buf = nil
			return nil, err
		}
		r.segment = at.segment
	}
	if int(at.to) > len(r.buf) {
		return nil, fmt.Errorf("the record of the run %s was replaced while it was read", r.ID)
	}
	return r.buf[at.from:at.to], nil
}

// grouping collects the rows of a fold.
type grouping struct {
	*reader
	fold    *Fold
	search  bool
	rows    []*Row
	byID    map[string]*Row
	cut     bool
	handled map[string]byte // hosts whose failure was ignored or rescued
	told    map[slot]bool   // results that have a line of their own
	looped  map[string]bool // hosts with items
}

// slot names the result of an item, or with item -1 that of the task.
type slot struct {
	host string
	item int
}

// group returns the rows of a fold that pass the filter, failures first.
func (r *reader) group(f *Fold, search bool) (rows []*Row, cut bool, err error) {
	g := &grouping{reader: r, fold: f, search: search, byID: map[string]*Row{}, handled: map[string]byte{}, told: map[slot]bool{}, looped: map[string]bool{}}
	for i, c := range f.outcomes {
		if c == Rescued || c == record.Ignored {
			g.handled[f.hosts[i]] = c
		}
	}
	for _, at := range f.spans {
		lines, err := r.read(at)
		if err != nil {
			return nil, false, err
		}
		at.to = at.from
		for raw := range bytes.Lines(lines) {
			at.from, at.to = at.to, at.to+int32(len(raw)) //nolint:gosec // a segment has at most 64 MB
			if err := g.line(raw, at); err != nil {
				return nil, false, err
			}
		}
	}
	rank := func(row *Row) int { return strings.IndexByte("\x00s.ciruf", row.outcome) }
	urgency := func(row *Row) int { return max(rank(row), 5) }
	slices.SortStableFunc(g.rows, func(a, b *Row) int {
		if f.Kind != Task && f.Kind != Recap { // messages stay in order
			return 0
		}
		return cmp.Or(urgency(b)-urgency(a), a.order-b.order, rank(b)-rank(a))
	})
	return g.rows, g.cut, nil
}

// afterItems is the order of rows that are not of a loop item.
const afterItems = 1 << 30

func (g *grouping) line(raw []byte, at span) error {
	if h, ok := record.Skim(raw); ok {
		if !g.filter.host(string(h.Host)) {
			return nil
		}
		host := string(h.Host)
		switch string(h.Kind) {
		case "":
			g.told[slot{host, -1}] = true
		case "item":
			g.told[slot{host, h.Item}], g.looped[host] = true, true
		}
		if g.search && g.Large() && !g.filter.mayMatch(raw) {
			return nil
		}
	}
	g.parsed += cost(1, len(raw))
	line, err := g.file.ParseAt(at.segment, raw)
	if err != nil {
		return err
	}
	e := g.describe(g.fold, line)
	switch l := line.(type) {
	case *record.Result:
		order := afterItems
		if l.Kind == "item" {
			order = l.Item
		} else if l.Kind == "" && g.looped[l.Host] && len(e.parts) == 0 {
			return nil
		}
		g.add(e, at, l.At, order, l.Host)
	case *record.Outcomes:
		g.outcomes(l)
	case *record.Include:
		for _, host := range l.Hosts {
			g.add(e, at, g.fold.At, afterItems, host)
		}
	case *record.Message:
		g.add(e, at, g.fold.At, afterItems, l.Host)
	case *record.Recap:
		for _, h := range l.Hosts {
			g.add(recapEntry(h), span{}, l.At, afterItems, h.Host)
		}
	case *record.NoHosts, *record.End:
		g.add(e, at, g.fold.At, afterItems, "")
	}
	return nil
}

// outcomes adds the results that the record has only as characters.
func (g *grouping) outcomes(l *record.Outcomes) {
	common := make([]string, len(l.Labels))
	for i, raw := range l.Labels {
		common[i] = g.label(decode(raw))
	}
	ended := -1
	for i := range min(len(l.Outcomes), len(g.fold.hosts)) {
		if l.Outcomes[i] == record.None {
			continue
		}
		ended++
		host, items := g.fold.hosts[i], ""
		if !g.filter.host(host) {
			continue
		}
		if ended < len(l.Items) {
			items = l.Items[ended]
		}
		own, differs := l.OtherLabels[host]
		for n := range len(items) {
			e := entry{outcome: items[n], item: "None"}
			switch {
			case g.told[slot{host, n}]:
				continue
			case g.fold.task.NoLog:
			case differs && n < len(own):
				e.item = g.label(decode(own[n]))
			case !differs && n < len(common):
				e.item = common[n]
			}
			g.add(e, span{}, l.At, n, host)
		}
		if items == "" && !g.looped[host] && !g.told[slot{host, -1}] {
			g.add(entry{outcome: l.Outcomes[i]}, span{}, l.At, afterItems, host)
		}
	}
}

func (g *grouping) add(e entry, source span, at int64, order int, host string) {
	g.parsed += 50
	outcome := e.outcome
	if c := g.handled[host]; c != 0 && outcome == record.Failed {
		outcome = c
	}
	if host != "" && !g.filter.host(host) || !g.filter.result(outcome, e) || g.search && !g.filter.matches(outcome, e, host) {
		return
	}
	key := []byte(strings.Join([]string{string(rune(e.outcome)), e.label, e.item, e.via}, "\x00"))
	if order != afterItems {
		key = fmt.Append(key, "\x00", order)
	}
	for _, p := range e.parts {
		key = append(append(key, 0), p.text...)
	}
	sum := sha256.Sum256(key)
	id := g.fold.ID + "-" + hex.EncodeToString(sum[:6])
	row := g.byID[id]
	if row != nil && row.outcome != outcome { // the same failure was handled on some hosts only
		id += string(rune(outcome))
		row = g.byID[id]
	}
	if row == nil {
		if len(g.rows) == maxRows {
			g.cut = true
			return
		}
		row = &Row{ID: id, Result: Word(outcome), Item: e.item, Via: e.via, At: at, entry: e, source: source, outcome: outcome, order: order}
		if source.to > 0 {
			row.entry.parts = nil
		}
		g.byID[id], g.rows = row, append(g.rows, row)
	}
	if n := len(row.Hosts); host != "" && (n == 0 || row.Hosts[n-1] != host) {
		row.Hosts = append(row.Hosts, host)
	}
}

// How much of a row is shown until it is expanded.
const (
	shownHosts = 6
	shownLines = 30
	shownBytes = 4 << 10
)

// fill reads the text of a row, and returns about how many bytes it adds to a page.
func (r *reader) fill(f *Fold, row *Row) (size int, err error) {
	e := row.entry
	if row.source.to > 0 {
		raw, err := r.read(row.source)
		if err != nil {
			return 0, err
		}
		line, err := r.file.ParseAt(row.source.segment, raw)
		if err != nil {
			return 0, err
		}
		e = r.describe(f, line)
	}
	row.Label = cmp.Or(e.label, wordIn(f.Check || f.Kind == Recap && r.Hosts != nil && r.Check, row.outcome))
	if e.label == "warning" || e.label == "deprecation" {
		row.Result = "warning"
	}
	for _, p := range e.parts {
		for text := range strings.SplitSeq(p.text, "\n") {
			row.Lines = append(row.Lines, Line{len(row.Lines) + 1, p.style, text})
		}
	}
	row.TotalLines = len(row.Lines)
	if !row.Expanded {
		if n := len(row.Hosts); n > shownHosts {
			row.Hosts, row.MoreHosts = row.Hosts[:shownHosts/2], n-shownHosts/2
		}
		if i := slices.IndexFunc(row.Lines, func(l Line) bool { return r.filter.found(l.Text) }); i > 2 && len(row.Lines) > shownLines {
			row.Lines = row.Lines[i-2:]
		}
	}
	for i, l := range row.Lines {
		if !row.Expanded && (i == shownLines || size > shownBytes && i > 2) {
			row.Lines = row.Lines[:i]
			break
		}
		size += len(l.Text)
	}
	return size + len(row.Item) + 200*len(row.Lines) + 100*len(row.Hosts) + 400, nil
}

// wordIn is Word for a task that may have run in check mode.
func wordIn(check bool, outcome byte) string {
	if check && outcome == record.Changed {
		return "would change"
	}
	return Word(outcome)
}
