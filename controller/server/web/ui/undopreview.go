package ui

import (
	"fmt"
	"html/template"
	"slices"
	"strings"

	"volant/controller/change/summary"
	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/internal/py/shlex"
)

// Limits of an undoPreview. The table below it has everything.
const (
	shownHostGroups = 20
	shownLeftovers  = 10
)

// undoPreview groups the hosts of a preview by what the undo would do.
type undoPreview struct {
	Exact, NotExamined []string

	Mixed   leftoverGroups // the user is asked about them
	Partial leftoverGroups // an item is kept, or an override must leave it
	Stopped *stoppedHosts
	Diffs   undoDiffs

	Advice  string
	Notices []string
}

// AllMixed reports whether an undo without the mixed hosts would have no host.
func (p *undoPreview) AllMixed() bool {
	return len(p.Mixed.Hosts) > 0 && len(p.Exact)+len(p.Partial.Hosts)+len(p.NotExamined) == 0
}

// leftoverGroups are hosts on which a part of the run stays.
type leftoverGroups struct {
	Hosts     []string
	Groups    []*leftoverGroup
	Ungrouped []string // the hosts beyond those of Groups
}

// leftoverGroup has the hosts on which the same things stay and restart.
type leftoverGroup struct {
	Hosts    []string
	Stays    []string
	More     int // that Stays has no room for
	Restarts string

	key string
}

// undoPreviewOf groups results. With override, it shows what an override would do on the hosts that
// they leave alone.
func undoPreviewOf(results []*record.Undone, override bool) *undoPreview {
	p := &undoPreview{Advice: summary.RollbackAdvice(results), Stopped: stoppedHostsOf(results, true)}
	p.Notices = summary.Notices(results, true)
	p.Notices = append(p.Notices, portNotices(results)...)
	for _, u := range byHost(results) {
		switch {
		case u.Refused() && !override:
			if summary.AwaitsVerify(u) && needsConsent(u) { // it goes ahead if it fails verify
				p.Mixed.add(u)
			}
		case u.Refused():
			p.addOverridden(u)
		case u.Exact():
			p.Exact = append(p.Exact, u.Host)
		case u.Mixed() || u.State == record.HostLeftAlone:
			p.Mixed.add(u)
		case len(u.Items) > 0:
			p.Partial.add(u)
		default:
			p.NotExamined = append(p.NotExamined, u.Host)
		}
	}
	if p.Stopped != nil {
		p.Stopped.Overridden = override
	}
	return p
}

// addOverridden adds a host that is left alone as an override would find it.
func (p *undoPreview) addOverridden(u *record.Undone) {
	switch {
	case needsConsent(u):
		p.Mixed.add(u)
	case len(leftoversOf(u)) > 0:
		p.Partial.add(u)
	default:
		p.Exact = append(p.Exact, u.Host)
	}
}

// needsConsent reports whether a host that is left alone is mixed if the undo goes ahead.
func needsConsent(u *record.Undone) bool { return u.HasEffects() || u.CutsOffClients() }

func byHost(results []*record.Undone) []*record.Undone {
	return slices.SortedFunc(slices.Values(results), func(a, b *record.Undone) int { return strings.Compare(a.Host, b.Host) })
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

func (g *leftoverGroups) add(u *record.Undone) {
	g.Hosts = append(g.Hosts, u.Host)
	stays := leftoversOf(u)
	restarts := strings.Join(summary.Restarts(u), ", ")
	key := fmt.Sprintf("%q %q", stays, restarts)

	i := slices.IndexFunc(g.Groups, func(group *leftoverGroup) bool { return group.key == key })
	switch {
	case i >= 0:
		g.Groups[i].Hosts = append(g.Groups[i].Hosts, u.Host)
	case len(g.Groups) == shownHostGroups:
		g.Ungrouped = append(g.Ungrouped, u.Host)
	default:
		shown := min(len(stays), shownLeftovers)
		g.Groups = append(g.Groups, &leftoverGroup{Hosts: []string{u.Host}, Stays: stays[:shown], More: len(stays) - shown, Restarts: restarts, key: key})
	}
}

// leftoversOf describes what stays on a host.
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
		tab.Preview = undoPreviewOf(report.Undone, false)
		tab.addWaysOn(tab.Preview.Stopped)
		return
	}
	tab.LeftAlone = stoppedHostsOf(report.Undone, false)
	tab.addWaysOn(tab.LeftAlone)

	command := summary.ReverseCommand(report.ID, report.Undone)
	if command == "" || tab.Going != nil {
		return
	}
	if tab.For != nil {
		command += " --on " + shlex.Quote(address)
	}
	tab.Reverse = &reverseCommand{Command: command, Limit: summary.ReverseLimit(report.Undone)}
}

// addWaysOn adds the links to the forms that deal with the hosts that an undo of this server leaves
// alone.
func (tab *summaryTab) addWaysOn(stopped *stoppedHosts) {
	if stopped == nil || tab.For == nil || tab.For.Options.Undo == nil || tab.Going != nil || !tab.May {
		return
	}
	if parent := tab.For.Options.Parent; parent != nil {
		if !parent.Hidden { // its page knows whether a later run has dealt with them
			stopped.Override = fmt.Sprintf("/pipelines/%d#left-alone", parent.Pipeline)
		}
		return
	}
	form := "/runs/" + tab.For.Options.Undo.Run + "/undo"
	stopped.Override = form + "?override=yes&from=" + tab.ID
	stopped.Options = form + "?like=" + tab.ID
}

// listedRunBar is runBar, except that the hosts of an undo that is only incomplete have not failed.
func listedRunBar(r *model.Run) template.HTML {
	if r.UndoResult == "" {
		return runBar(r.Summary(), r.Check)
	}
	return bar(share{"ok", "exact", r.OK + r.Changed}, share{"changed", "not exact", r.Failed})
}
