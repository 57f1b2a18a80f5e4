package runlog

import (
	"context"
	"slices"
	"strings"

	"volant/controller/report/record"
)

// Query selects a part of a log. Zero fields select everything.
type Query struct {
	Text   string // found without regard to case
	Host   string // or a group
	Result string // one of Results
	From   int    // index of the first fold
	Last   bool   // the last page, in place of From
	// At is the ID of a fold, a row, or a line ("ROW-NUMBER"). The page has it, open and in full.
	At   string
	Skip int  // rows of that fold to leave out
	Only bool // the page has no other fold
}

// Page is a bounded part of a log.
type Page struct {
	Sections []Section
	From     int
	Previous int  // Query.From of the page before, or -1
	Next     int  // that of the next page, or 0
	Missing  bool // the log does not have Query.At
}

// Section is a play with its tasks, or a fold outside plays.
type Section struct {
	*View
	Tasks []*View
}

// View is a fold on a page.
type View struct {
	*Fold
	Counts []Count
	Open   bool
	// Deferred means that the rows were not read, to keep the page fast. Query.At gets them.
	Deferred      bool
	Rows          []*Row
	Before, After int  // rows that are left out
	Cut           bool // it has more than maxRows

	urgent, search bool
}

// Count is the number of hosts with a result.
type Count struct {
	Result, Label string
	Hosts         int
}

// The bounds of a page.
const (
	pageFolds    = 500
	firstRows    = 20  // of a fold
	RowsPerPage  = 200 // of the fold that Query.At names
	parseBudget  = 3 << 20
	searchBudget = 48 << 20
	sizeBudget   = 400 << 10
)

// Page reads the part of the log that q selects.
func (l *Log) Page(ctx context.Context, q Query) (*Page, error) {
	file, err := record.Open(l.Path)
	if err != nil {
		return nil, err
	}
	defer file.Close() //nolint:errcheck // only read
	p := &pager{reader: &reader{Log: l, file: file, filter: l.newFilter(q)}, query: q, target: -1}
	id, _, _ := strings.Cut(q.At, "-")
	if q.At != "" {
		p.target = slices.IndexFunc(l.Folds, func(f Fold) bool { return f.ID == id })
		p.Missing = p.target < 0
	}
	end := len(l.Folds)
	p.From = min(q.From, end)
	switch {
	case q.Only:
		p.From, end = max(p.target, 0), p.target+1
	case p.target >= 0 && p.filter.narrow():
		p.From = min(p.From, p.target)
	case p.target >= 0:
		p.From = p.target - p.target%pageFolds
	case q.Last && !p.filter.narrow():
		p.From = (end - 1) - (end-1)%pageFolds
	}
	views, err := p.choose(ctx, end)
	if err == nil && p.Next > 0 && p.Next <= p.target { // the page was full before it
		p.From, p.Next, p.parsed, p.size = p.target, 0, 0, 0
		views, err = p.choose(ctx, end)
	}
	p.Previous = max(0, p.From-pageFolds)
	if p.From == 0 {
		p.Previous = -1
	}
	if err == nil {
		err = p.load(ctx, views)
	}
	if err != nil {
		return nil, err
	}
	p.arrange(views)
	return &p.Page, nil
}

type pager struct {
	*reader
	Page
	query  Query
	target int // index of the fold of Query.At, or -1
	size   int
}

// choose returns the folds of the page. A search has to read them to know.
func (p *pager) choose(ctx context.Context, end int) (views []*View, err error) {
	for i := p.From; i < end && ctx.Err() == nil; i++ {
		full := i-p.From == pageFolds
		if p.filter.narrow() {
			full = len(views) == pageFolds || p.parsed > searchBudget
		}
		if full {
			p.Next = i
			break
		}
		f := &p.Folds[i]
		v := p.filter.view(f)
		if v == nil {
			continue
		}
		v.Deferred = f.Lines > 0
		v.search = p.filter.text != "" && !p.filter.found(f.Name) && !p.filter.found(p.Paths.File(f.Path))
		if v.search || i == p.target {
			matches, err := p.rows(v, i == p.target)
			if err != nil {
				return nil, err
			}
			if matches == 0 && i != p.target {
				continue
			}
		}
		views = append(views, v)
	}
	return views, ctx.Err()
}

// load reads folds while the budget lasts: failures, then other open ones, then the rest.
func (p *pager) load(ctx context.Context, views []*View) error {
	limit := p.parsed + parseBudget
	for _, wanted := range []func(*View) bool{
		func(v *View) bool { return v.urgent }, func(v *View) bool { return v.Open }, func(*View) bool { return true },
	} {
		for _, v := range views {
			if !v.Deferred || !wanted(v) || p.size > sizeBudget || p.parsed+cost(v.Lines, v.bytes) > limit || ctx.Err() != nil {
				continue
			}
			if _, err := p.rows(v, false); err != nil {
				return err
			}
		}
	}
	return ctx.Err()
}

// rows reads the rows of a fold, and returns how many pass the filter.
func (p *pager) rows(v *View, target bool) (int, error) {
	rows, cut, err := p.group(v.Fold, v.search)
	if err != nil || !target && p.size > sizeBudget {
		return len(rows), err
	}
	v.Deferred, v.Cut = false, cut
	most, budget, linked := firstRows, sizeBudget/4, -1
	if target {
		v.Open, v.Before = true, min(p.query.Skip, len(rows))
		if p.query.At != v.ID {
			linked = slices.IndexFunc(rows, func(r *Row) bool { return strings.HasPrefix(p.query.At+"-", r.ID+"-") })
			p.Missing = linked < 0
		}
		if linked >= 0 {
			rows[linked].Expanded = true
			v.Before = 0
			if linked >= firstRows {
				v.Before = linked - 2
			}
		} else if p.query.Skip > 0 || !p.query.Only {
			most, budget = RowsPerPage, sizeBudget
		}
	}
	for i := v.Before; i < len(rows) && (len(v.Rows) < most && budget > 0 || i <= linked); i++ {
		size, err := p.fill(v.Fold, rows[i])
		if err != nil {
			return 0, err
		}
		v.Rows, budget, p.size = append(v.Rows, rows[i]), budget-size, p.size+size
	}
	v.After = len(rows) - v.Before - len(v.Rows)
	return len(rows), nil
}

// arrange puts tasks under their plays. With a filter, it drops the folds that turned out empty.
func (p *pager) arrange(views []*View) {
	for _, v := range views {
		if (p.filter.outcome != 0 || p.filter.warning) && !v.Deferred && len(v.Rows)+v.Before == 0 {
			continue
		}
		if v.Kind != Task {
			p.Sections = append(p.Sections, Section{View: v})
			continue
		}
		if play, n := &p.Folds[v.play], len(p.Sections); n == 0 || p.Sections[n-1].Fold != play {
			p.Sections = append(p.Sections, Section{View: &View{Fold: play, Open: true}})
		}
		last := &p.Sections[len(p.Sections)-1]
		last.Tasks = append(last.Tasks, v)
	}
}
