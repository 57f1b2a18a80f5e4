// Package updates defines what a host reports about patching: its pending updates, whether it
// requires a reboot, and its outdated services. The agent fills in a [Report] in
// hostagent/modules/pending, and the controller fetches it with ask.FetchUpdates.
//
// The zero value of an answer is unknown. An empty list means "none" only if its Status is Known,
// and, for updates, if it is not [Packages.Incomplete].
package updates

import "time"

// MaxListAge is the age from which package lists are too old for an answer.
const MaxListAge = 7 * 24 * time.Hour

// Report holds the answers of one host.
type Report struct {
	// Manager is apt, dnf or dnf5, or empty if the host has none of them.
	Manager  string   `json:"manager,omitempty"`
	Packages Packages `json:"packages,omitzero"`
	Reboot   Reboot   `json:"reboot,omitzero"`
	Services Services `json:"services,omitzero"`
}

// Status says whether an answer is known.
type Status struct {
	Known bool `json:"known,omitempty"`
	// Reason says why the answer is unknown.
	Reason string `json:"reason,omitempty"`
}

// Packages answers the questions "updates" and "security updates".
type Packages struct {
	Status
	// Security says whether all security updates are marked as such. It is unknown if the host has
	// no source of security updates or advisories. The marks that Updates has are valid even then.
	Security Status `json:"security,omitzero"`
	// Incomplete says why the host may lack updates that are not listed, as when a source is
	// frozen.
	// The listed ones are valid, but the absence of an update is then unknown.
	Incomplete string `json:"incomplete,omitempty"`
	// ListsTime is when the least recently refreshed package list was refreshed, by the host's
	// clock. It may be set although the answer is unknown.
	ListsTime time.Time `json:"lists_time,omitzero"`
	// Updates are sorted by name and architecture. There are at most MaxUpdates.
	Updates []Update `json:"updates,omitempty"`
}

// Update is a newer version of an installed package.
type Update struct {
	Name string `json:"name"`
	Arch string `json:"arch,omitempty"`
	// Installed and Available are complete versions, with the epoch unless it is 0. If several
	// versions are installed, as with kernels, Installed is the newest.
	Installed string `json:"installed"`
	Available string `json:"available"`
	// Replaces names the package that a new one makes obsolete. Installed is then its version.
	Replaces string `json:"replaces,omitempty"`
	// Security is set if Available, or a version between the two, is a security update.
	Security bool `json:"security,omitempty"`
	// Blocked says why an ordinary upgrade does not install the update. It is empty if it does.
	Blocked Block `json:"blocked,omitempty"`
	// Since is the date of the oldest security advisory that the host lacks. apt has no such dates.
	Since time.Time `json:"since,omitzero"`
}

// Block is the reason why an ordinary upgrade leaves out an update.
type Block string

// The values of Update.Blocked.
const (
	Held     Block = "held"      // by apt-mark hold, or by an exclude or a version lock of dnf
	Pinned   Block = "pinned"    // by apt's preferences
	Phased   Block = "phased"    // the distribution does not offer it to this host yet
	KeptBack Block = "kept back" // it needs a removal, or a dependency that cannot be installed
)

// Due reports whether the update counts as missing. One that is blocked on purpose counts only
// if it is a security update.
func (u Update) Due() bool {
	return u.Security || u.Blocked == "" || u.Blocked == KeptBack
}

// Reboot answers the question "reboot required".
type Reboot struct {
	Status
	// Reasons are empty unless a reboot is required. There are at most MaxReasons.
	Reasons []string `json:"reasons,omitempty"`
	// Since is the time of the oldest reason that has one.
	Since time.Time `json:"since,omitzero"`
}

// Required reports whether the host is known to require a reboot.
func (r Reboot) Required() bool { return r.Known && len(r.Reasons) > 0 }

// Services answers the question "outdated services".
type Services struct {
	Status
	// Outdated are sorted by name. There are at most MaxServices.
	Outdated []Service `json:"outdated,omitempty"`
}

// Service is a service that runs a program or library that has been replaced or removed.
type Service struct {
	// Name is that of the systemd unit, or of the process if it has no unit.
	Name string `json:"name"`
	// File is one of the replaced files.
	File string `json:"file,omitempty"`
	// NeedsReboot is set if the service cannot be restarted.
	NeedsReboot bool `json:"needs_reboot,omitempty"`
}

// Unknown returns a report in which all answers are unknown for one reason.
func Unknown(reason string) Report {
	status := Status{Reason: clean(reason)}
	return Report{
		Packages: Packages{Status: status, Security: status},
		Reboot:   Reboot{Status: status},
		Services: Services{Status: status},
	}
}
