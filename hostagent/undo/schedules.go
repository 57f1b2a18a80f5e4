package undo

import (
	"bytes"
	"context"
	"io"
	"path/filepath"
	"slices"
	"strings"

	"volant/hostagent/undo/decide"
	"volant/wire"
)

// keepNewJobs keeps the timers and cron jobs that the run added if a job that it removed does not
// come back. A job that the run moved would otherwise never run again.
func keepNewJobs(ctx context.Context, p *plan) {
	if p.host.Lockout { // a job may be the cause
		return
	}
	lost := ""
	for i := range p.host.Items {
		it := &p.host.Items[i]
		if p.decided.Items[i].Verb != decide.Keep || it.Origin != decide.ThisStore || !hasJobs(it) {
			continue
		}
		if old, now := jobsOf(ctx, p, it); lacksAny(now, old) {
			lost = describeJobs(it)
			break
		}
	}
	if lost == "" {
		return
	}

	obstacle := &decide.Action{Status: wire.UndoConflict, Reason: "its job may have replaced one of " + lost + ", which is not restored"}
	for i := range p.host.Items {
		it := &p.host.Items[i]
		if p.decided.Items[i].Verb != decide.Restore || it.Origin != decide.ThisStore {
			continue
		}
		isAdded := it.Kind == wire.ChangeUnit && it.New && filepath.Ext(it.Name) == ".timer"
		if hasJobs(it) {
			old, now := jobsOf(ctx, p, it)
			isAdded = lacksAny(old, now)
		}
		if isAdded {
			it.Obstacle = obstacle
			keepTriggeredService(p, it, obstacle)
		}
	}
	p.decide(ctx)
}

// keepTriggeredService keeps the new unit file of the service that has the name of a timer.
func keepTriggeredService(p *plan, timer *decide.Item, obstacle *decide.Action) {
	name, isTimer := strings.CutSuffix(filepath.Base(timer.Name), ".timer")
	for it := range p.undecided(wire.ChangeFile) {
		if isTimer && it.New && filepath.Base(it.Name) == name+".service" {
			it.Obstacle = obstacle
		}
	}
}

// hasJobs reports whether an item is a crontab, a file of cron, or the unit file of a timer.
func hasJobs(it *decide.Item) bool {
	isSchedule := isCronFile(it.Name) || filepath.Ext(it.Name) == ".timer"
	isFile := it.Kind == wire.ChangeFile && !it.Dir && !it.Link && !it.Packaged
	return it.Kind == wire.ChangeCrontab || (isFile && isSchedule)
}

func isCronFile(path string) bool {
	return strings.Contains(path, "/etc/cron") || within(path, "/var/spool/cron")
}

func describeJobs(it *decide.Item) string {
	switch {
	case it.Private:
		return "a task with no_log"
	case it.Kind == wire.ChangeCrontab:
		return "the crontab of " + it.Name
	}
	return it.Name
}

// jobsOf returns the lines of an item before the run and now, without comments.
func jobsOf(ctx context.Context, p *plan, it *decide.Item) (old, now []string) {
	chain := p.sim.chains[subject{it.Kind, it.Name}]
	if it.Kind == wire.ChangeFile {
		before, _ := p.oldContent(chain)
		return jobLines(before), jobLines(readStart(it.Name))
	}

	var before []byte
	if chain[0].Before.Exists() {
		before, _ = io.ReadAll(io.LimitReader(p.sim.h.content(chain[0]), maxMentionFile)) // the simulation has the error
	}
	var table bytes.Buffer
	_, _ = p.sim.kinds.of(chain[0]).Read(ctx, it.Name, &table) // likewise
	return jobLines(before), jobLines(table.Bytes())
}

func jobLines(content []byte) (lines []string) {
	for line := range strings.Lines(string(content)) {
		if line = strings.TrimSpace(line); line != "" && line[0] != '#' {
			lines = append(lines, line)
		}
	}
	return lines
}

// lacksAny reports whether lines lacks one of others.
func lacksAny(lines, others []string) bool {
	return slices.ContainsFunc(others, func(line string) bool { return !slices.Contains(lines, line) })
}
