package ui

import (
	"encoding/json"
	"fmt"
	"html/template"
	"strings"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/status/runindex"
)

// share is a part of a bar.
type share struct {
	class, word string
	n           int
}

// bar draws shares of a whole. Very small shares stay visible.
func bar(shares ...share) template.HTML {
	sum := 0
	for _, s := range shares {
		sum += s.n
	}
	if sum == 0 {
		return ""
	}
	const width = 1000
	var parts, words []string
	x := 0
	for _, s := range shares {
		if s.n == 0 {
			continue
		}
		w := max(6, s.n*width/sum)
		parts = append(parts, fmt.Sprintf(`<rect class="%s" x="%d" width="%d" height="8"/>`, s.class, x, w))
		words = append(words, fmt.Sprintf("%d %s", s.n, s.word))
		x += w + 2
	}
	return template.HTML(fmt.Sprintf(`<svg class="bar" viewBox="0 0 %d 8" preserveAspectRatio="none" role="img" aria-label="%s">%s</svg>`, //nolint:gosec // numbers and fixed words alone
		x-2, strings.Join(words, ", "), strings.Join(parts, "")))
}

// runBar draws the numbers of hosts by outcome.
func runBar(c model.SummaryCounts, check bool) template.HTML { return bar(runShares(c, check)...) }

func runShares(c model.SummaryCounts, check bool) []share {
	changed := runLabel(record.StateChanged, check)
	return []share{
		{"ok", "ok", c.OK},
		{changed.Class, strings.ToLower(changed.Word), c.Changed},
		{"failed", "failed", c.Failed},
		{"lost", "unreachable", c.Unreachable},
		{"none", "incomplete", c.Incomplete},
		{"none", "not run", c.NotRun},
	}
}

// grid draws outcomes of many tasks or jobs on the same hosts, one line each. With many hosts, a cell covers
// several and shows the worst outcome.
type grid struct {
	columns []*runindex.Column
	buckets []int // cells of each column
	width   int
}

const (
	mostCells = 240
	gap       = 2 // between columns
)

func newGrid(columns []*runindex.Column) *grid {
	g := &grid{columns: columns}
	all := 0
	for _, c := range columns {
		all += len(c.Hosts)
	}
	for _, c := range columns {
		n := len(c.Hosts)
		if all > mostCells {
			n = max(1, n*mostCells/all)
		}
		g.buckets = append(g.buckets, n)
		g.width += n + gap
	}
	g.width = max(1, g.width-gap)
	return g
}

// severity orders outcomes, so that a cell can show the worst of its hosts.
const severity = " s.ipncuf"

// classes of outcomes.
var cellClass = map[byte]string{record.OK: "ok", record.Changed: "changed", record.Failed: "failed", record.Unreachable: "lost", record.Skipped: "none", record.Ignored: "ignored", runindex.LetterPending: "waits", runindex.LetterNew: "waits"}

// line draws the outcomes of the hosts of each column.
func (g *grid) line(states []string) template.HTML {
	paths := map[byte]*strings.Builder{}
	x := 0
	for i, n := range g.buckets {
		letters := states[i]
		for cell := 0; cell < n; {
			worst := g.cell(letters, cell, n)
			end := cell + 1
			for end < n && g.cell(letters, end, n) == worst {
				end++
			}
			if worst != record.None {
				b := paths[worst]
				if b == nil {
					b = &strings.Builder{}
					paths[worst] = b
				}
				top, height := 0, 9
				if worst == record.OK { // the shape tells it from the others, as in a timeline
					top, height = 3, 3
				}
				fmt.Fprintf(b, "M%d %dh%dv%dh-%dz", x+cell, top, end-cell, height, end-cell)
			}
			cell = end
		}
		x += n + gap
	}
	var b strings.Builder
	fmt.Fprintf(&b, `<svg class="cells" viewBox="0 0 %d 9" preserveAspectRatio="none" aria-hidden="true">`, g.width)
	for i := range len(severity) {
		if p := paths[severity[i]]; p != nil {
			fmt.Fprintf(&b, `<path class="%s" d="%s"/>`, cellClass[severity[i]], p)
		}
	}
	b.WriteString("</svg>")
	return template.HTML(b.String()) //nolint:gosec // numbers and fixed words alone
}

// cell is the worst outcome of the hosts behind a cell.
func (g *grid) cell(letters string, cell, cells int) byte {
	worst := 0
	for i := cell * len(letters) / cells; i < max((cell+1)*len(letters)/cells, cell*len(letters)/cells+1) && i < len(letters); i++ {
		worst = max(worst, strings.IndexByte(severity, letters[i]))
	}
	return severity[worst]
}

// Heads are the names of the columns, with their widths in percent.
func (g *grid) Heads() []head {
	var out []head
	for i, c := range g.columns {
		cells := g.buckets[i]
		if i < len(g.columns)-1 {
			cells += gap
		}
		out = append(out, head{c.Name, len(c.Hosts), percent(float64(cells) / float64(g.width))})
	}
	return out
}

type head struct {
	Name  string
	Hosts int
	Width string
}

// Names are the hosts behind each cell, as JSON for the script that names them.
func (g *grid) Names() string {
	names := []string{}
	for i, c := range g.columns {
		if i > 0 {
			names = append(names, "", "")
		}
		n := g.buckets[i]
		for cell := range n {
			from, to := cell*len(c.Hosts)/n, max((cell+1)*len(c.Hosts)/n, cell*len(c.Hosts)/n+1)-1
			name := c.Hosts[from]
			if to > from {
				name += " to " + c.Hosts[to]
			}
			names = append(names, name)
		}
	}
	b, _ := json.Marshal(names) // strings always encode
	return string(b)
}
