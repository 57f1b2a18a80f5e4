package pipeline

import (
	"fmt"
	"slices"
	"strings"

	"volant/controller/server/model"
)

// LeftAlone returns the sorted hosts that the undo in progress has left alone so far. Its later
// stages leave them out: undoing an earlier run under a later one would restore only a part.
func LeftAlone(p *model.Pipeline) (hosts []string) {
	if p.Undo == nil {
		return nil
	}
	for _, s := range p.Stages[p.Undo.First:] {
		hosts = union(hosts, s.LeftAlone)
	}
	return hosts
}

// keepLeftAlone counts the hosts that the stage has left out for LeftAlone, so that the next undo
// repeats it.
func (e *Ended) keepLeftAlone(hosts []string) {
	if len(hosts) == 0 {
		return
	}
	e.Failed = union(e.Failed, hosts)
	e.Leftovers.LeftAlone = union(e.Leftovers.LeftAlone, hosts)
	e.Message = strings.TrimSpace(e.Message + " It leaves " + model.HostList(hosts) + " alone, as the undo of a later run did.")
	if e.Outcome == Succeeded {
		e.Outcome = HostsFailed
	}
}

// commandsStay returns the sorted hosts that count as undone although the effects of commands stay.
func commandsStay(p *model.Pipeline) (hosts []string) {
	for _, s := range p.Stages {
		hosts = union(hosts, s.CommandsStay)
	}
	return hosts
}

// Stop is a stage of an undo that a cause has stopped on some hosts.
type Stop struct {
	Run     string   // the undo, whose record has the causes
	Request int64    // of that run
	Undoes  int64    // as in model.Stage
	Hosts   []string // sorted
	Revoked bool     // as in model.StageLeftovers
}

// Stops returns where the undo of an ended rollout has left hosts alone for a cause. A later
// attempt to undo the same run replaces an earlier one.
func Stops(p *model.Pipeline) (stops []Stop) {
	if p.State != model.PipelinePartlyUndone {
		return nil
	}
	seen := map[int64]bool{}
	for _, s := range slices.Backward(p.Stages) {
		if s.Kind != model.StageUndo || !ran(s) || seen[s.Undoes] {
			continue
		}
		seen[s.Undoes] = true
		if len(s.Stopped) > 0 {
			stops = append(stops, Stop{Run: s.LastRun(), Request: s.Attempts[0].Request, Undoes: s.Undoes, Hosts: s.Stopped, Revoked: s.Revoked})
		}
	}
	slices.Reverse(stops)
	return stops
}

// StoppedHosts returns the sorted hosts of some stops.
func StoppedHosts(stops []Stop) (hosts []string) {
	for _, stop := range stops {
		hosts = union(hosts, stop.Hosts)
	}
	return hosts
}

// NextCommands returns a line for each command that deals with the hosts of some stops.
func NextCommands(p *model.Pipeline, stops []Stop) (lines []string) {
	if len(stops) == 0 {
		return nil
	}
	if p.Previous != 0 {
		lines = append(lines, fmt.Sprintf("To apply the earlier release: volant rollback %s/%s", p.Project, p.Job))
	}
	lines = append(lines, fmt.Sprintf("To undo despite the causes: volant pipeline undo %d --override", p.ID))
	if slices.ContainsFunc(stops, func(stop Stop) bool { return stop.Revoked }) {
		lines = append(lines, "That leaves credentials revoked. To bring them back, add --restore-credentials.")
	}
	return lines
}
