package ui

import (
	"bytes"
	"slices"
	"strings"

	"volant/controller/report/record"
	"volant/controller/server/status/runindex"
	"volant/controller/server/web/runlog"
)

// taskGrid is a table of results with a row for each task. A column is a host, or in larger runs a group.
type taskGrid struct {
	Columns     []*runindex.Column
	ByHost      bool
	Rows, Quiet []taskRow // Quiet: ok or skipped on every host
	More        int       // tasks that are left out
	Legend      []statusLabel
}

type taskRow struct {
	Number int
	Name   string
	Cells  [][]gridCount
}

type gridCount struct {
	statusLabel
	Hosts int
}

const (
	gridHosts = 12
	gridRows  = 300 // of each kind
	gridOrder = ".cifus"
)

func newTaskGrid(r *record.Report, rescues map[runlog.Failure]bool) *taskGrid {
	var hosts []string
	for _, h := range r.Recaps() {
		hosts = append(hosts, h.Host)
	}
	g := &taskGrid{ByHost: len(hosts) <= gridHosts}
	if g.ByHost {
		for _, h := range slices.SortedFunc(slices.Values(hosts), runindex.CompareNames) {
			g.Columns = append(g.Columns, &runindex.Column{Name: h, Hosts: []string{h}})
		}
	} else {
		groups := map[string][]string{}
		if r.Hosts != nil {
			for name := range r.Groups {
				groups[name] = r.Members(name)
			}
		}
		g.Columns = runindex.Arrange(hosts, groups)
	}
	columns := map[string]int{} // from 1
	for i, c := range g.Columns {
		for _, h := range c.Hosts {
			columns[h] = i + 1
		}
	}
	for _, c := range []byte(gridOrder) {
		g.Legend = append(g.Legend, outcomeLabel(c, inCheckMode(r.Summary)))
	}
	g.Legend[strings.IndexByte(gridOrder, record.Ignored)].Word = "Ignored or rescued"
	for _, t := range r.Tasks {
		rows := &g.Quiet
		if bytes.ContainsAny(t.Outcomes, "cifu") || unfinished(r, t) {
			rows = &g.Rows
		}
		if len(*rows) == gridRows {
			g.More++
		} else {
			*rows = append(*rows, g.row(t, columns, rescues))
		}
	}
	return g
}

func (g *taskGrid) row(t *record.TaskReport, columns map[string]int, rescues map[runlog.Failure]bool) taskRow {
	counts := make([][len(gridOrder)]int, len(g.Columns)+1)
	for host, c := range t.ByHost {
		if c == record.Failed && rescues[runlog.Failure{Task: t.Number, Host: host}] {
			c = record.Ignored
		}
		if i := strings.IndexByte(gridOrder, c); i >= 0 {
			counts[columns[host]][i]++
		}
	}
	row := taskRow{t.Number, t.Name, make([][]gridCount, len(g.Columns))}
	for column := range row.Cells {
		for i, n := range counts[column+1] {
			if n > 0 {
				row.Cells[column] = append(row.Cells[column], gridCount{g.Legend[i], n})
			}
		}
	}
	return row
}

// unfinished reports whether some hosts may not have finished a task.
func unfinished(r *record.Report, t *record.TaskReport) bool {
	if r.End != nil && r.State != record.StateInterrupted && r.State != record.StateCancelled {
		return false
	}
	lockstep := !strings.HasSuffix(t.Play.Strategy, "free") && !strings.HasSuffix(t.Play.Strategy, "host_pinned")
	if last := r.Tasks[len(r.Tasks)-1]; lockstep || t.Play != last.Play {
		return t == last
	}
	return len(t.Outcomes)-bytes.Count(t.Outcomes, []byte{record.None}) < len(t.Play.Hosts)
}
