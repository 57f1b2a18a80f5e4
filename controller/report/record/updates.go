package record

import (
	"slices"
	"time"

	"volant/internal/shorten"
)

const typeUpdates = "updates"

// UpdatesVariable makes a run ask its hosts about their updates after its last task. A server sets
// it to UpdatesOfAll if the run covers all hosts of its job, and otherwise to UpdatesOfSome.
const (
	UpdatesVariable = "VOLANT_COLLECT_UPDATES"
	UpdatesOfAll    = "all"
	UpdatesOfSome   = "some"
)

// UpdatesUnreachable is the reason of the answers of an unreachable host.
const UpdatesUnreachable = "the host was unreachable"

// Bounds of the updates in a record.
const (
	// MaxUpdates bounds the distinct updates of a run.
	MaxUpdates = 200_000
	// MaxHostUpdates bounds the updates of one host.
	MaxHostUpdates = 10_000

	maxUpdateText    = 300
	maxUpdateDetails = 100
)

// Updates has the answers of some hosts about their updates. A run that collects them writes a line
// without hosts before its first task, so that a reader can tell when answers are missing.
type Updates struct {
	// AllHosts says that the run covers all hosts of its job. Only the first line has it.
	AllHosts bool `json:"all_hosts,omitempty"`
	// Updates continues the list of the earlier lines, at the index First.
	First   int           `json:"first,omitempty"`
	Updates []Update      `json:"updates,omitempty"`
	Hosts   []HostUpdates `json:"hosts,omitempty"`
}

func (*Updates) kind() string { return typeUpdates }

// Update is a newer version of an installed package.
type Update struct {
	Package   string `json:"package"`
	Installed string `json:"installed,omitempty"`
	Version   string `json:"version"`
	Security  bool   `json:"security,omitempty"`
	// Note says why an upgrade leaves the package alone, such as "held".
	Note string `json:"note,omitempty"`
}

// HostUpdates is the answer of one host.
type HostUpdates struct {
	Host string    `json:"host"`
	At   time.Time `json:"at"`
	// Machine is a digest of the machine ID, and Hostname is the name that the host gives itself.
	Machine  string `json:"machine,omitempty"`
	Hostname string `json:"hostname,omitempty"`
	// Pending are the host's updates, as Ranges of the list in Updates.Updates.
	Pending string        `json:"pending,omitempty"`
	Answers UpdateAnswers `json:"answers"`
}

// UpdateAnswers are the answers to the four questions about updates. For the first two, the
// details are in HostUpdates.Pending.
type UpdateAnswers struct {
	Updates  UpdateAnswer `json:"updates"`
	Security UpdateAnswer `json:"security"`
	Reboot   UpdateAnswer `json:"reboot"`
	Services UpdateAnswer `json:"services"`
}

// UpdateAnswer is the answer to one question. The zero value is unknown.
type UpdateAnswer struct {
	Known bool `json:"known,omitempty"`
	// Reason says why the answer is not known.
	Reason string `json:"reason,omitempty"`
	// Details are the reasons for a reboot, or the outdated services. None means "no".
	Details []string `json:"details,omitempty"`
}

// UnknownUpdates returns the answers of a host that has given none.
func UnknownUpdates(reason string) UpdateAnswers {
	unknown := UpdateAnswer{Reason: updateText(reason)}
	return UpdateAnswers{Updates: unknown, Security: unknown, Reboot: unknown, Services: unknown}
}

// Bounded returns the update with printable texts of limited length.
func (u Update) Bounded() Update {
	u.Package, u.Note = updateText(u.Package), updateText(u.Note)
	u.Installed, u.Version = updateText(u.Installed), updateText(u.Version)
	return u
}

// Bounded returns the answer with printable texts of limited length and number.
func (h HostUpdates) Bounded() HostUpdates {
	h.Machine, h.Hostname = updateText(h.Machine), updateText(h.Hostname)
	for _, answer := range h.Answers.All() {
		answer.Reason = updateText(answer.Reason)
		if len(answer.Details) > maxUpdateDetails {
			answer.Details = append(slices.Clone(answer.Details[:maxUpdateDetails-1]), "and others")
		}
		for i, detail := range answer.Details {
			answer.Details[i] = updateText(detail)
		}
	}
	return h
}

// All returns the four answers, in the order of the fields.
func (a *UpdateAnswers) All() [4]*UpdateAnswer {
	return [4]*UpdateAnswer{&a.Updates, &a.Security, &a.Reboot, &a.Services}
}

func updateText(text string) string {
	const ellipsis = "..."
	text = Cell(text)
	if len(text) <= maxUpdateText {
		return text
	}
	return shorten.Text(text, maxUpdateText-len(ellipsis), ellipsis)
}

// updates adds a line to Report.Updates.
func (b *Builder) updates(l *Updates) {
	if b.out.Updates == nil {
		b.out.Updates = &Updates{AllHosts: l.AllHosts}
	}
	all := b.out.Updates
	if l.First != len(all.Updates) { // a line was lost, so the ranges would name other updates
		return
	}
	for _, u := range l.Updates[:min(len(l.Updates), MaxUpdates-len(all.Updates))] {
		u = u.Bounded()
		all.Updates = append(all.Updates, u)
		b.weigh(100, u.Package, u.Installed, u.Version, u.Note)
	}
	for _, h := range l.Hosts {
		h = h.Bounded()
		all.Hosts = append(all.Hosts, h)
		b.weigh(400, h.Host, h.Machine, h.Hostname, h.Pending)
		for _, answer := range h.Answers.All() {
			b.weigh(len(answer.Reason)+16*len(answer.Details), answer.Details...)
		}
	}
}
