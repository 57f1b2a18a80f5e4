package model

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// RevertSuffix follows the ID of a run in the ID of its lockout revert, as wire.RevertSuffix does.
const RevertSuffix = "-revert"

// Undo makes a request reverse an earlier run of its job, in place of running the job.
type Undo struct {
	Run         string `json:"run"`                           // the ID of the run to undo
	Credentials bool   `json:"restore_credentials,omitempty"` // also restore the passwords and SSH keys that the run revoked
	Handlers    bool   `json:"run_handlers,omitempty"`        // also repeat the handlers that are commands
	Purge       bool   `json:"purge,omitempty"`               // also delete the configuration files and data of the packages that are removed
	Adhoc       bool   `json:"adhoc,omitempty"`               // the run is an ad hoc command
	Revert      bool   `json:"lockout_revert,omitempty"`      // undo the lockout revert of the run, instead of the run

	Exact      bool     `json:"exact,omitempty"`       // leave mixed hosts alone: the effects of commands would stay, or a used port may close
	AllowMixed []string `json:"allow_mixed,omitempty"` // with exact: the hosts to undo even if they are mixed

	SkipHTTPCheck bool `json:"skip_http_check,omitempty"` // do not check web sites for server errors
	NoVerify      bool `json:"no_verify,omitempty"`       // leave out the run's verify playbook
	NoDrain       bool `json:"no_drain,omitempty"`        // leave out the run's drain and undrain playbooks

	Override bool     `json:"override,omitempty"` // go ahead on the hosts that a cause would leave alone
	Keep     []string `json:"keep,omitempty"`     // the items that stay as they are
}

// UndoChoices are the options of Undo that the undo of a pipeline passes to each of its stages.
type UndoChoices struct {
	Exact       bool     `json:",omitempty"`
	Override    bool     `json:",omitempty"`
	Credentials bool     `json:",omitempty"`
	Keep        []string `json:",omitempty"`
}

// Equal reports whether two undos would do the same.
func (c UndoChoices) Equal(other UndoChoices) bool {
	sameSwitches := c.Exact == other.Exact && c.Override == other.Override && c.Credentials == other.Credentials
	return sameSwitches && slices.Equal(c.Keep, other.Keep)
}

// Sentences describes the choices that go beyond a plain undo, each with a space before it.
func (c UndoChoices) Sentences() (text string) {
	if c.Override {
		text += " It overrides the causes that would leave a host alone."
	}
	if c.Credentials {
		text += " It restores revoked credentials."
	}
	if len(c.Keep) > 0 {
		text += " It keeps " + keptList(c.Keep) + "."
	}
	return text
}

// keptList names the first of the items that an undo keeps.
func keptList(items []string) string {
	const shown = 5
	if len(items) <= shown {
		return strings.Join(items, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(items[:shown], ", "), len(items)-shown)
}

// MixedHosts says what the undo does with mixed hosts.
func (u *Undo) MixedHosts() string {
	switch {
	case !u.Exact:
		return "undone"
	case len(u.AllowMixed) > 0:
		return "left alone, except " + HostList(u.AllowMixed)
	}
	return "left alone"
}

// Target returns the ID of what is undone: the run, or its lockout revert.
func (u *Undo) Target() string {
	if u.Revert {
		return u.Run + RevertSuffix
	}
	return u.Run
}

// SetTarget is the inverse of Target.
func (u *Undo) SetTarget(id string) { u.Run, u.Revert = strings.CutSuffix(id, RevertSuffix) }

// Adhoc reports whether a request is an ad hoc command, or undoes one.
func (o Options) Adhoc() bool { return o.Command != nil || o.Undo != nil && o.Undo.Adhoc }

// Hold keeps a job from changing hosts on which one of its runs was undone, was reverted after a
// lockout, or failed a gate.
type Hold struct {
	ID           int64
	Project, Job string
	Hosts        []string // sorted, never empty
	Run          string   // that was undone, or the first wave of the rollout
	Request      int64    // of the undo or the rollout; 0 for none
	User         string   // "" after a lockout, HeldByGate or HeldByRollback
	Since        time.Time
	// Digest covers the job's definition and the files that it reads, as they were at Since.
	Digest string
	// Provisional makes a new hold leave the earlier ones on its hosts in place. It is not stored.
	Provisional bool
}

// HeldByGate is the User of a hold after a failed gate. It is not a valid name of a user.
const HeldByGate = "a failed gate"

// ByGate reports whether a failed gate has caused the hold.
func (h Hold) ByGate() bool { return h.User == HeldByGate }

// HeldByRollback is the User of a hold on Rollback.Unselected. It is not a valid name of a user.
const HeldByRollback = "a rollback"

// ByRollback reports whether a rollback has left the hosts of the hold on a rejected revision.
func (h Hold) ByRollback() bool { return h.User == HeldByRollback }

// ByUndo reports whether an undo has added the hold. That of a lockout has no user.
func (h Hold) ByUndo() bool { return h.User != "" && !h.ByGate() && !h.ByRollback() }

// FullName returns PROJECT/JOB.
func (h Hold) FullName() string { return h.Project + "/" + h.Job }

// Reversal is what one run reports about the reversal of a run on some hosts.
type Reversal struct {
	Run     string // that reports it; "" if the reader may not view it
	Target  string // the run that was reversed
	Owner   Owner  // of Target
	Lockout bool   // State is a record.LockoutState, and otherwise a record.UndoState
	State   string
	Check   bool // it is only a preview
	Hosts   []string
	// These are among Hosts, as record.Undone says. They are not stored, so only the reporting run has them.
	ChangesRemain, UnknownEffects, NotReached []string
	// Redone are those of Hosts on which the undo was itself undone. It is not stored.
	Redone []string
}

// StandingHosts returns Hosts without Redone.
func (v Reversal) StandingHosts() []string {
	return Without(v.Hosts, slices.Sorted(slices.Values(v.Redone)))
}

// TargetRun returns Target, or its run if Target is a lockout revert.
func (v Reversal) TargetRun() string { return strings.TrimSuffix(v.Target, RevertSuffix) }

// HoldsByHost returns a hold for each held host. That of a failed gate comes first.
func HoldsByHost(holds []Hold) map[string]*Hold {
	byHost := map[string]*Hold{}
	for _, h := range holds {
		for _, host := range h.Hosts {
			if byHost[host] == nil || h.ByGate() {
				byHost[host] = &h
			}
		}
	}
	return byHost
}

// WithoutConsent returns the undo without the choice about mixed hosts, as its preview has it.
func (u *Undo) WithoutConsent() Undo {
	preview := *u
	preview.Exact, preview.AllowMixed = false, nil
	return preview
}
