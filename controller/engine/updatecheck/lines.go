package updatecheck

import (
	"slices"
	"sync"

	"volant/controller/report/record"
	"volant/internal/masking"
	"volant/internal/updates"
)

// A line is written once it has this many hosts or new updates.
const (
	hostsPerLine   = 100
	updatesPerLine = 2000
)

// lines turns the reports of hosts into lines of the record. It is safe for concurrent use.
type lines struct {
	write  func(record.Line)
	masker *masking.Masker

	mu     sync.Mutex // guards what follows
	places map[record.Update]int
	line   *record.Updates
}

func newLines(write func(record.Line), masker *masking.Masker) *lines {
	return &lines{write: write, masker: masker, places: map[record.Update]int{}, line: &record.Updates{}}
}

// add completes the answer of a host with its report.
func (l *lines) add(answer record.HostUpdates, report *updates.Report) {
	hide := l.masker.For(answer.Host).Hide
	answer.Answers = answersOf(report)
	for _, a := range answer.Answers.All() {
		a.Reason = hide(a.Reason)
		for i, detail := range a.Details {
			a.Details[i] = hide(detail)
		}
	}
	answer.Hostname = hide(answer.Hostname)
	due := dueUpdates(report.Packages.Updates)

	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.places)+len(due) > record.MaxUpdates {
		answer.Answers, due = record.UnknownUpdates("the hosts of the run have too many different updates"), nil
	}
	places := make([]int, len(due))
	for i, u := range due {
		place, known := l.places[u]
		if !known {
			place = len(l.places)
			l.places[u] = place
			u.Package, u.Installed, u.Version = hide(u.Package), hide(u.Installed), hide(u.Version)
			l.line.Updates = append(l.line.Updates, u.Bounded())
		}
		places[i] = place
	}
	answer.Pending = record.Ranges(places)
	l.line.Hosts = append(l.line.Hosts, answer.Bounded())
	if len(l.line.Hosts) >= hostsPerLine || len(l.line.Updates) >= updatesPerLine {
		l.flush()
	}
}

// flush writes the present line. The caller holds mu, or is the only user.
func (l *lines) flush() {
	if len(l.line.Hosts) > 0 {
		l.write(l.line)
		l.line = &record.Updates{First: len(l.places)}
	}
}

// dueUpdates returns the updates that count as missing. Architectures with the same versions count
// once.
func dueUpdates(all []updates.Update) []record.Update {
	due := make([]record.Update, 0, len(all))
	for _, u := range all {
		if u.Replaces != "" {
			u.Installed = u.Replaces + " " + u.Installed
		}
		if u.Due() {
			due = append(due, record.Update{Package: u.Name, Installed: u.Installed, Version: u.Available, Security: u.Security, Note: string(u.Blocked)})
		}
	}
	return slices.Compact(due)
}

func answersOf(report *updates.Report) record.UpdateAnswers {
	answer := func(status updates.Status, details []string) record.UpdateAnswer {
		return record.UpdateAnswer{Known: status.Known, Reason: status.Reason, Details: details}
	}
	var services []string
	for _, service := range report.Services.Outdated {
		services = append(services, service.Name)
	}
	packages := report.Packages.Status
	if report.Packages.Incomplete != "" && !slices.ContainsFunc(report.Packages.Updates, updates.Update.Due) {
		packages = updates.Status{Reason: report.Packages.Incomplete}
	}
	return record.UpdateAnswers{
		Updates:  answer(packages, nil),
		Security: answer(report.Packages.Security, nil),
		Reboot:   answer(report.Reboot.Status, report.Reboot.Reasons),
		Services: answer(report.Services.Status, services),
	}
}
