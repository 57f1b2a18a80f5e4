package summary

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"volant/controller/report/record"
	"volant/internal/py/value"
	"volant/wire"
)

// Style says how Text shows a host.
type Style struct {
	Check  bool   // the undo is only a preview
	All    bool   // list every file
	Indent string // of each line
	// Format has a verb for the action and one for its subject.
	Format string
	Mask   func(string) string      // hides secrets; nil if the texts have none
	Diff   func(*value.Dict) string // nil if the items have no diffs
}

var headings = map[Section]string{
	Notes: "Notes:", Unknown: "Commands ran whose effects are unknown:", Remains: "These changes remain:",
}

func heading(u *record.Undone, s Section) string {
	isOtherEffect := func(it wire.UndoItem) bool { return record.Effect(it) && !record.Unknown(it) }
	switch {
	case s == Unknown && slices.ContainsFunc(u.Items, isOtherEffect):
		return "The effects of these tasks stay:"
	case s == Remains && u.Refused():
		return "These changes would remain:"
	case s == Remains && (u.State == record.HostLeftAlone || u.State == record.HostNotUndoable):
		return "These changes cannot be reversed:" // without undo data, they may not be in place any more
	}
	return headings[s]
}

// Text describes what an undo did on a host. It escapes the texts of the host.
func Text(u *record.Undone, s Style) string {
	var b strings.Builder
	line := func(indent, text string) {
		if s.Mask != nil {
			text = s.Mask(text)
		}
		b.WriteString(s.Indent + indent + text + "\n")
	}
	if u.Reason != "" {
		line("", record.Cell(u.Reason))
	}

	summarized := false
	if u.Refused() {
		for _, l := range Causes(u, s.All) {
			line("", Cause(l.Cause)+": "+record.Cell(l.Subject()))
			summarized = summarized || l.Files > 0
		}
		if AwaitsVerify(u) && s.Check {
			line("", "If the host fails the verify playbook at its turn, the undo goes ahead.")
		}
		if u.Omitted > 0 || slices.ContainsFunc(u.Items, isRestored) {
			line("", "An override would do this:")
		} else {
			line("", "An override would reverse nothing:")
		}
		s.Check = true
		s.Indent += "  "
	}

	for _, port := range u.Ports {
		verb := "closed"
		if s.Check || u.State == record.HostLeftAlone {
			verb = "may close"
		}
		line("", fmt.Sprintf(s.Format, verb, record.Cell(Port(port))))
	}
	section, indent := Done, ""
	for _, l := range HostLines(u, s.All) {
		if l.Section != section {
			section, indent = l.Section, "  "
			line("", heading(u, section))
		}
		if l.Detail == wire.DetailNoUndoData { // an earlier undo may have reversed it
			l.Did = "state unknown"
		}
		if s.Check && l.Change.Kind == wire.ChangeFile && l.Did == string(wire.UndoPurged) {
			l.Did = "may purge"
		}
		line(indent, fmt.Sprintf(s.Format, record.Cell(Words(l.Did, s.Check)), record.Cell(l.Subject())))
		for _, diff := range l.Diffs {
			b.WriteString(s.Diff(diff))
		}
		summarized = summarized || l.Files > 0
	}
	purges := func(it wire.UndoItem) bool { return it.Action == wire.UndoPurged }
	if s.Check && slices.ContainsFunc(u.Items, purges) {
		line("", "Files that a package's scripts or services created stay unless its purge script deletes them.")
	}
	if services := Restarts(u); s.Check && u.HasEffects() && len(services) > 0 {
		line("", record.Cell("Would restart or reload on top of what stays: "+strings.Join(services, ", ")))
	}
	if u.Omitted > 0 {
		line("", record.Cell("Not listed: "+Omitted(u)))
	}
	if summarized {
		line("", "Add -v to list every file.")
	}
	return b.String()
}

// Port describes a port that an undo closes.
func Port(p wire.UndoPort) string {
	if len(p.Clients) == 0 && p.WasLocal {
		return "port " + p.Address + ", which was opened to other machines"
	}
	if len(p.Clients) == 0 {
		return "port " + p.Address
	}
	return "port " + p.Address + ", whose clients include " + strings.Join(p.Clients, ", ")
}

// Omitted describes the items that a result has no room for.
func Omitted(u *record.Undone) string {
	text := fmt.Sprintf("%d more", u.Omitted)
	if len(u.OmittedIn) > 0 {
		text += ", in " + strings.Join(u.OmittedIn, ", ")
	}
	return text
}

// Noun says what kind of thing the line is about. Change.Name follows it.
func (l *Line) Noun() string {
	switch {
	case l.Files > 0:
		return fmt.Sprintf("%d files in", l.Files)
	case l.Command != "":
		return "command"
	case l.Did == mounted, l.Did == unmounted:
		return "file system"
	}
	if l.Change.Kind == wire.ChangeReload && strings.ContainsRune(l.Change.Name, ' ') && l.Status != wire.UndoFailed {
		return "" // no service has a space in its name, unlike the rules of a firewall
	}
	return Noun(l.UndoItem)
}

// Subject describes what the line is about, with the reason and the task.
func (l *Line) Subject() string {
	text := strings.TrimSpace(l.Noun()+" "+l.Change.Name) + l.Target()
	if l.Command != "" {
		text = "command `" + l.Command + "`"
	}
	if l.Change.Observed {
		text += " (observed)"
	}
	if l.Reason != "" {
		text += ": " + l.Reason
	}
	if l.Task != "" && (l.Section > Notes || l.Did == repeated || l.Change.Name == "") {
		text += " [task: " + l.Task + "]"
	}
	return text
}

// Batches returns the hosts of each batch of an undo, in order. It returns nil if there was only one.
func Batches(results []*record.Undone) (batches [][]string) {
	hosts := map[int][]string{}
	for _, u := range results {
		if u.Batch > 0 {
			hosts[u.Batch] = append(hosts[u.Batch], u.Host)
		}
	}
	for _, n := range slices.Sorted(maps.Keys(hosts)) {
		batches = append(batches, slices.Sorted(slices.Values(hosts[n])))
	}
	return batches
}

// Unverified returns the hosts whose undo could not be checked.
func Unverified(results []*record.Undone) (hosts []string) {
	for _, u := range results {
		if u.Unverified {
			hosts = append(hosts, u.Host)
		}
	}
	slices.Sort(hosts)
	return hosts
}

// Leftovers returns the hosts on which changes remain, and those on which commands had unknown effects.
func Leftovers(results []*record.Undone) (remain, unknown []string) {
	for _, u := range results {
		if u.ChangesRemain {
			remain = append(remain, u.Host)
		}
		if u.UnknownEffects {
			unknown = append(unknown, u.Host)
		}
	}
	slices.Sort(remain)
	slices.Sort(unknown)
	return remain, unknown
}
