package pipeline

import (
	"slices"
	"strings"

	"volant/controller/server/model"
	"volant/internal/plural"
)

// maxCheckAttempts bounds the attempts of an interrupted check: it may be what kills its servers.
const maxCheckAttempts = 3

// failSlice decides what follows a request of a slice that has not succeeded. Its attempt is closed
// and belongs to this transition, and the stage is marked as failed so far.
func (m *machine) failSlice(e Ended) {
	s := &m.Stages[e.Stage]
	last := &s.Attempts[len(s.Attempts)-1]
	if e.Interrupted { // its agents have moved to other servers
		s.Server = ""
	}

	// A check is repeated on all its hosts. The old run may still finish, and the results of two
	// runs would then have to be merged.
	if m.Check && e.Interrupted && replacements(*s) < maxCheckAttempts-1 {
		*last = model.Attempt{Request: last.Request, Run: last.Run, NotRun: true, Replaced: true}
		s.State, s.Finished = model.StageNotStarted, m.now
		s.Message = "The check was interrupted, so it is repeated."
		return
	}

	last.EndedEarly = e.Outcome == Failed
	last.Completed = len(e.Completed)
}

// replacements counts the replaced attempts that directly precede the last one of a slice.
func replacements(s model.Stage) (n int) {
	for _, a := range slices.Backward(s.Attempts[:len(s.Attempts)-1]) {
		if !a.Replaced {
			break
		}
		n++
	}
	return n
}

func unfinished(s model.Stage) bool { return s.State != model.StageSucceeded }

// ResumeHosts returns the sorted hosts on which Resume would run a sliced job that has failed.
func ResumeHosts(p *model.Pipeline) []string {
	if p.Kind != model.PipelineSlices || p.State != model.PipelineFailed {
		return nil
	}
	return unfinishedHosts(p)
}

func unfinishedHosts(p *model.Pipeline) []string {
	var lists [][]string
	for _, s := range p.Stages {
		if unfinished(s) {
			lists = append(lists, Hosts(s))
		}
	}
	return union(lists...)
}

// slicesFailure returns the message of slices that have not all succeeded. It prefers a slice that
// awaits its server, because that explains why Resume is not available.
func (m *machine) slicesFailure() (text string) {
	i := slices.IndexFunc(m.Stages, func(s model.Stage) bool { return AwaitedServer(s) != "" })
	if i < 0 {
		i = slices.IndexFunc(m.Stages, failed)
	}
	if i >= 0 {
		text = strings.TrimSpace(m.Stages[i].Name + " failed. " + m.Stages[i].Message)
	}
	hosts := unfinishedHosts(&m.Pipeline)
	// The text is stored, so it gives no advice: a later run of the job can rule out a resume.
	return strings.TrimSpace(text + " The job has not succeeded on " + plural.Count(len(hosts), "host") + ": " + model.HostList(hosts) + ".")
}

// CountingAttempts returns, for each host of a slice that a run has had, the position of the
// attempt whose result counts: the last one that had the host.
func CountingAttempts(s model.Stage) map[string]int {
	counting := make(map[string]int, len(s.Hosts))
	for i, a := range s.Attempts {
		if a.NotRun {
			continue
		}
		before := s
		before.Attempts = s.Attempts[:i]
		if len(counting) == 0 { // hosts depart only before a repetition
			before.Departed = nil
		}
		for _, host := range Hosts(before) {
			counting[host] = i
		}
	}
	return counting
}
