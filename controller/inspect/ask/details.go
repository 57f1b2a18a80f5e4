package ask

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"time"

	"volant/internal/updates"
)

// Details are the complete answers to questions about patching. In a group of hosts, the times of
// the lists and of the reboot are the oldest.
type Details struct {
	Updates       []updates.Update  `json:"updates,omitempty"`
	ListsTime     time.Time         `json:"lists_time,omitzero"`
	RebootReasons []string          `json:"reboot_reasons,omitempty"`
	RebootSince   time.Time         `json:"reboot_since,omitzero"`
	Services      []updates.Service `json:"outdated_services,omitempty"`
}

func detailsOf(r updates.Report) *Details {
	return &Details{r.Packages.Updates, r.Packages.ListsTime, r.Reboot.Reasons, r.Reboot.Since, r.Services.Outdated}
}

// digest is equal for details that differ only in the times of their hosts, if the answers are.
func digest(answer string, d Details) [sha256.Size]byte {
	d.ListsTime, d.RebootSince = time.Time{}, time.Time{}
	text, _ := json.Marshal(d) // updates.Decode leaves nothing that cannot be encoded
	return sha256.Sum256(append(text, answer...))
}

// merge takes the older times of another host.
func (d *Details) merge(other *Details) {
	older := func(a, b time.Time) time.Time {
		if a.IsZero() || (!b.IsZero() && b.Before(a)) {
			return b
		}
		return a
	}
	d.ListsTime, d.RebootSince = older(d.ListsTime, other.ListsTime), older(d.RebootSince, other.RebootSince)
}

// Lines returns one line for each update and outdated service, and the date of a required reboot.
func (d *Details) Lines() []string {
	var lines []string
	for _, u := range d.Updates {
		line := fmt.Sprintf("%s (%s) %s -> %s", u.Name, u.Arch, u.Installed, u.Available)
		if u.Replaces != "" {
			line = fmt.Sprintf("%s (%s) %s replaces %s %s", u.Name, u.Arch, u.Available, u.Replaces, u.Installed)
		}
		if u.Security {
			line += ", security" + since(u.Since)
		}
		if u.Blocked != "" {
			line += ", " + string(u.Blocked)
		}
		lines = append(lines, line)
	}
	if !d.RebootSince.IsZero() {
		lines = append(lines, "reboot required"+since(d.RebootSince))
	}
	for _, s := range d.Services {
		line := s.Name + " runs a replaced " + s.File
		if s.File == "/" { // the kernel's name for a replaced bind mount, as with ExecPaths
			line = s.Name + " runs a replaced program or library"
		}
		if s.NeedsReboot {
			line += ", and requires a reboot"
		}
		lines = append(lines, line)
	}
	return lines
}

func since(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return " since " + t.Format(time.DateOnly)
}
