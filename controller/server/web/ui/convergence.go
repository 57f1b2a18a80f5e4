package ui

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"volant/controller/server/auth"
	"volant/controller/server/model"
	"volant/controller/server/setup/jobs"
	"volant/controller/server/status/runindex"
	"volant/controller/server/work/runspec"
	"volant/internal/plural"
)

// The lengths of the lists about convergence.
const (
	shownConvergenceGroups = 20
	shownConvergenceHosts  = 8 // of one group
)

// convergence is the state of the converging jobs of a page.
type convergence struct {
	Stops   excerpt[convergenceStop]
	Lacking excerpt[*hostGroup] // hosts that lack the released revision
	Recent  excerpt[*hostGroup] // arrivals and departures
	Back    string              // the page's address

	Hosts, Converged, Failed int
}

// excerpt has the first items of a list, and the number of the others.
type excerpt[T any] struct {
	Shown []T
	More  int
}

func firstOf[T any](all []T, n int) excerpt[T] {
	n = min(n, len(all))
	return excerpt[T]{all[:n], len(all) - n}
}

type convergenceStop struct {
	model.Convergence
	May bool
}

// groupKey is what the hosts of a line have in common.
type groupKey struct {
	Label             statusLabel
	Project, Job, Why string
	Request           int64
	Run               string
	Exhausted         bool // they have failed, and are not tried again
}

// hostGroup is a line about hosts of one job.
type hostGroup struct {
	groupKey
	Latest  time.Time
	members []groupMember
}

type groupMember struct {
	name string
	at   time.Time
}

// Hosts returns the first hosts, the latest first.
func (g *hostGroup) Hosts() excerpt[string] {
	slices.SortFunc(g.members, func(a, b groupMember) int { return cmp.Or(b.at.Compare(a.at), runindex.CompareNames(a.name, b.name)) })
	names := make([]string, len(g.members))
	for i, m := range g.members {
		names[i] = m.name
	}
	return firstOf(names, shownConvergenceHosts)
}

type hostGroups map[groupKey]*hostGroup

func (groups hostGroups) add(key groupKey, host string, at time.Time) {
	if groups[key] == nil {
		groups[key] = &hostGroup{groupKey: key}
	}
	g := groups[key]
	g.members = append(g.members, groupMember{host, at})
	if at.After(g.Latest) {
		g.Latest = at
	}
}

// first returns the first groups by the class of their label, which puts failures first, then the latest, then the largest.
func (groups hostGroups) first() excerpt[*hostGroup] {
	all := slices.SortedFunc(maps.Values(groups), func(a, b *hostGroup) int {
		return cmp.Or(strings.Compare(a.Label.Class, b.Label.Class), b.Latest.Compare(a.Latest), len(b.members)-len(a.members),
			strings.Compare(a.Project+"/"+a.Job, b.Project+"/"+b.Job), strings.Compare(a.Why, b.Why), cmp.Compare(b.Request, a.Request))
	})
	return firstOf(all, shownConvergenceGroups)
}

// convergence summarizes states that the reader may view.
func (p *views) convergence(ctx context.Context, rows []model.Convergence, back string) convergence {
	out := convergence{Back: back}
	var stops []convergenceStop
	lacking, recent := hostGroups{}, hostGroups{}
	dayAgo := time.Now().Add(-24 * time.Hour)
	for _, c := range rows {
		line := func(class, word string) groupKey {
			return groupKey{Label: statusLabel{class, word}, Project: c.Project, Job: c.Job}
		}
		if c.Arrived.After(dayAgo) {
			recent.add(line("none", "Arrived"), c.Host, c.Arrived)
		}
		if c.State != model.ConvergenceStopped && c.State != model.ConvergenceDeparted {
			out.Hosts++
		}
		switch c.State {
		case model.ConvergenceStopped:
			stops = append(stops, convergenceStop{Convergence: c})
		case model.ConvergenceDeparted:
			if c.Finished.After(dayAgo) {
				recent.add(line("none", "Departed"), c.Host, c.Finished)
			}
		case model.ConvergenceDone:
			out.Converged++
		case model.ConvergenceFailed:
			out.Failed++
			key := line("failed", "Failed")
			key.Why, key.Request, key.Run, key.Exhausted = c.Why, c.Request, c.Run, c.RetryAt.IsZero()
			lacking.add(key, c.Host, c.Finished)
		case model.ConvergenceRunning:
			key := line("going", "Converging")
			key.Why = cmp.Or(c.Why, c.CauseText())
			key.Request, key.Run = c.Request, c.Run
			lacking.add(key, c.Host, time.Time{})
		case model.ConvergencePending:
			if c.Differs && !c.WithoutFinding { // its finding is listed, unless that is silenced
				continue
			}
			key := line("waits", "Pending")
			key.Why = cmp.Or(c.Why, strings.TrimSpace(c.CauseText()+" A run is about to start."))
			if c.Misses > 0 { // otherwise the run is that of an earlier revision
				key.Request, key.Run = c.Request, c.Run
			}
			lacking.add(key, c.Host, time.Time{})
		}
	}
	out.Stops, out.Lacking, out.Recent = firstOf(stops, shownStops), lacking.first(), recent.first()
	for i, s := range out.Stops.Shown {
		out.Stops.Shown[i].May = p.Services.Requests.MayRun(ctx, s.Project, s.Job)
	}
	return out
}

// resumeConvergence ends the stop of a job and retries its failed hosts.
func (p *jobPages) resumeConvergence(w http.ResponseWriter, r *http.Request) error {
	err := p.Services.Reconciler.ResumeConvergence(r.Context(), r.PathValue("project"), r.PathValue("job"), r.PostForm.Get("reason"))
	if err != nil {
		return err
	}
	return redirect(w, r, auth.Local(r.PostForm.Get("back")))
}

// convergeRows lists the options of a job's key converge that are not part of its definition, as label and value.
func convergeRows(j *jobs.Job) (rows [][2]string) {
	if !j.Converge.On {
		return nil
	}
	rows = append(rows, [2]string{"Convergence stops", fmt.Sprintf("after failures on more than %s", plural.Count(j.Converge.MaxFailures, "host"))})
	if len(j.Converge.SkipTags) > 0 {
		rows = append(rows, [2]string{"Convergence skips the tags", strings.Join(j.Converge.SkipTags, ", ")})
	}
	if len(j.After) > 0 {
		rows = append(rows, [2]string{"Converges after", strings.Join(runspec.Values(j.After), ", ")})
	}
	return rows
}
