package wire

import (
	"strconv"
	"strings"
)

// The parts of Change.Before and Change.After on which decisions depend. They are a stored format:
// hosts and records keep the states of earlier releases, so these values must not change.
const (
	SummaryRunning    = "running"                  // of a unit
	SummaryNotMounted = "not mounted"              // of a mount point
	SummaryConfigOnly = "configuration files only" // of a package that is removed, but not purged
	SummaryNoPassword = "none"                     // of a password
	SummaryDirectory  = "directory"                // follows the mode and the owner of a file
	SummaryLink       = ", link to "               // precedes the quoted target of a link
	SummaryExpiry     = ", account expires "       // precedes a date in the state of a password
)

// ResourceState has the facts of Change.Before or Change.After.
type ResourceState struct {
	Absent     bool // also of a package that has only its configuration files left
	Running    bool
	Unmounted  bool
	Directory  bool
	LinkTarget string // "" unless it is a link
	NoPassword bool
	Expiry     string // the date on which an account expires, or ""
}

// States returns the facts of the states before and after the change.
func (c Change) States() (before, after ResourceState) {
	return parseState(c.Kind, c.Before), parseState(c.Kind, c.After)
}

func parseState(kind ChangeKind, summary string) ResourceState {
	s := ResourceState{Absent: summary == ""}
	switch kind {
	case ChangeUnit:
		s.Running = summary == SummaryRunning
	case ChangeMount:
		s.Unmounted = summary == SummaryNotMounted
	case ChangePackage:
		s.Absent = s.Absent || summary == SummaryConfigOnly
	case ChangePassword:
		password, expiry, _ := strings.Cut(summary, SummaryExpiry)
		s.NoPassword, s.Expiry = password == SummaryNoPassword, expiry
	case ChangeFile:
		var isLink bool
		_, s.LinkTarget, isLink = strings.Cut(summary, SummaryLink)
		if target, err := strconv.Unquote(s.LinkTarget); err == nil { // a long one is clipped
			s.LinkTarget = target
		}
		s.Directory = !isLink && strings.Contains(summary, ", "+SummaryDirectory)
	default:
	}
	return s
}
