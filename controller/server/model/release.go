package model

import (
	"slices"
	"strings"
)

// Converges reports whether a spec runs or checks the playbooks of a job with converge.
func (s RunSpec) Converges() bool {
	return s.Definition != nil && s.Definition.Converge != nil && s.Options.Undo == nil && s.Options.Command == nil
}

// LeavesHostsPending reports whether a host that a run of the spec never reaches fails nothing,
// because it gets the revision when it returns.
func (s RunSpec) LeavesHostsPending() bool {
	skips := s.Options.Rollback != nil && s.Options.Rollback.SkipUnreachable && s.Options.Undo == nil
	return s.Converges() || skips
}

// ReleasesToLaterHosts reports whether the success of a spec releases a revision that other hosts
// then get without a request.
func (s RunSpec) ReleasesToLaterHosts() bool {
	return s.LeavesHostsPending() && s.Options.RunsJob() && !s.Options.Partial() && !s.Options.Repeats()
}

// ApprovalScope says what the approval of a spec allows besides its own run, or returns "".
func (s RunSpec) ApprovalScope() string {
	if !s.ReleasesToLaterHosts() {
		return ""
	}

	if !s.Converges() {
		return "The approval also covers the hosts that are unreachable now. They get this revision when they return, without a plan or another approval."
	}

	text := "The approval also covers hosts that arrive or return later. They get this revision without a plan or another approval."
	if follow := s.Definition.Converge.Follow; len(follow) > 0 {
		text += " Changes to the job's " + strings.Join(follow, " and ") + " are also applied without a plan or another approval."
	}
	if groups := s.Definition.Converge.AllowEmpty; len(groups) > 0 {
		text += " These groups may become empty: " + strings.Join(groups, ", ") + "."
	}
	return text
}

// HasManagedHost reports whether hosts has another one than the controller, as record.IsManaged defines it.
func HasManagedHost(hosts []string) bool {
	return slices.ContainsFunc(hosts, func(host string) bool { return host != "localhost" && host != "127.0.0.1" })
}
