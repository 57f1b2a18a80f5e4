package ui

import (
	"fmt"
	"html/template"
	"slices"
	"strings"

	"volant/controller/change/summary"
	"volant/controller/record"
	"volant/controller/server/model"
	"volant/internal/py/shlex"
)

// Limits of an undoPreview. The table below it has everything.
const (
	shownMixedGroups = 20
	shownLeftovers   = 10
)

// undoPreview tells the exact hosts of a preview from the mixed ones.
type undoPreview struct {
	Exact, Mixed, NotExamined []string

	Groups    []*mixedGroup
	Ungrouped []string // the mixed hosts beyond those of Groups
	Advice    string
	Warning   string // see summary.DependencyWarning
	Notices   []string
}

// AllMixed reports whether an undo without the mixed hosts would have no host.
func (p *undoPreview) AllMixed() bool {
	return len(p.Mixed) > 0 && len(p.Exact)+len(p.NotExamined) == 0
}

// mixedGroup has the mixed hosts on which the same things stay and restart.
type mixedGroup struct {
	Hosts    []string
	Stays    []string
	More     int // that Stays has no room for
	Restarts string
}

func undoPreviewOf(results []*record.Undone) *undoPreview {
	p := &undoPreview{Advice: summary.RollbackAdvice(results), Warning: summary.DependencyWarning(results)}
	p.Notices = summary.Notices(results, true)
	p.Notices = append(p.Notices, portNotices(results)...)
	groups := map[string]*mixedGroup{}
	byName := func(a, b *record.Undone) int { return strings.Compare(a.Host, b.Host) }
	for _, u := range slices.SortedFunc(slices.Values(results), byName) {
		switch {
		case u.Exact():
			p.Exact = append(p.Exact, u.Host)
		case u.Mixed():
			p.addMixed(u, groups)
		default:
			p.NotExamined = append(p.NotExamined, u.Host)
		}
	}
	return p
}

// portNotices names the ports that an undo may close, those with clients first.
func portNotices(results []*record.Undone) (notices []string) {
	hosts := map[string][]string{}
	var used, unused []string
	for _, u := range results {
		for _, port := range u.Ports {
			text := summary.Port(port)
			switch {
			case hosts[text] != nil:
			case len(port.Clients) > 0:
				used = append(used, text)
			default:
				unused = append(unused, text)
			}
			hosts[text] = append(hosts[text], u.Host)
		}
	}
	for i, text := range slices.Concat(used, unused) {
		if i == shownLeftovers {
			return append(notices, fmt.Sprintf("It may close %d more.", len(hosts)-i))
		}
		notices = append(notices, "On "+model.HostList(hosts[text])+", the undo may close "+text+".")
	}
	return notices
}

func (p *undoPreview) addMixed(u *record.Undone, groups map[string]*mixedGroup) {
	p.Mixed = append(p.Mixed, u.Host)
	stays := leftoversOf(u)
	restarts := strings.Join(summary.Restarts(u), ", ")
	key := fmt.Sprintf("%q %q", stays, restarts)

	switch {
	case groups[key] != nil:
		groups[key].Hosts = append(groups[key].Hosts, u.Host)
	case len(groups) == shownMixedGroups:
		p.Ungrouped = append(p.Ungrouped, u.Host)
	default:
		shown := min(len(stays), shownLeftovers)
		groups[key] = &mixedGroup{Hosts: []string{u.Host}, Stays: stays[:shown], More: len(stays) - shown, Restarts: restarts}
		p.Groups = append(p.Groups, groups[key])
	}
}

// leftoversOf describes what makes a host mixed.
func leftoversOf(u *record.Undone) (texts []string) {
	if u.Reason != "" {
		texts = append(texts, u.Reason)
	}
	for _, l := range summary.HostLines(u, false) {
		if l.Section == summary.Unknown {
			texts = append(texts, "unknown effects of "+l.Subject())
		}
		if l.Section == summary.Remains {
			texts = append(texts, l.Subject())
		}
	}
	return texts
}

// reverseCommand is the command that reverses an undo, and what it does not bring back.
type reverseCommand struct{ Command, Limit string }

// addUndo adds what the page of an undo or its preview has. address is that of this server.
func (tab *summaryTab) addUndo(report *record.Report, address string) {
	if tab.UndoResult != "" { // its one task counts each incomplete host as failed
		tab.Bar = ""
		tab.Failures = findingList{}
		tab.Tasks = 0
	}

	if tab.Check && len(report.Undone) > 0 {
		tab.Preview = undoPreviewOf(report.Undone)
		return
	}

	command := summary.ReverseCommand(report.ID, report.Undone)
	if command == "" || tab.Going != nil {
		return
	}
	if tab.For != nil {
		command += " --on " + shlex.Quote(address)
	}
	tab.Reverse = &reverseCommand{Command: command, Limit: summary.ReverseLimit(report.Undone)}
}

// listedRunBar is runBar, except that the hosts of an undo that is only incomplete have not failed.
func listedRunBar(r *model.Run) template.HTML {
	if r.UndoResult == "" {
		return runBar(r.Summary(), r.Check)
	}
	return bar(share{"ok", "exact", r.OK + r.Changed}, share{"changed", "mixed", r.Failed})
}
