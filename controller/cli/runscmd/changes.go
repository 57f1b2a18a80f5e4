package runscmd

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"

	"volant/controller/change"
	"volant/controller/cli"
	"volant/controller/record"
	"volant/controller/usererr"
	"volant/wire"
)

// changesReport is the output of volant runs changes.
type changesReport struct {
	Run string `json:"run"`
	// Recorded is false for the run of a release that did not record changes.
	Recorded   bool            `json:"recorded"`
	Check      bool            `json:"check"`
	Incomplete string          `json:"incomplete,omitempty"`
	Groups     []*change.Group `json:"groups"`
	// Unknown are the hosts of an incomplete record that may have changes that it lacks.
	Unknown []string `json:"unknown,omitempty"`
}

// changesOfRun lists what a run changed on each host.
func changesOfRun(_ context.Context, j *cli.Session, opt *runsOptions) error {
	id, err := findRecord(j, opt.Names[0])
	if err != nil {
		return err
	}
	s, err := records(j).Summary(id)
	if err != nil {
		return err
	}
	list, err := change.List(s.Path)
	if err != nil {
		return err
	}
	if err := selectHosts(list, s, opt); err != nil {
		return err
	}
	r := &changesReport{Run: id, Recorded: list.Tracked, Check: s.Hosts != nil && s.Check, Incomplete: list.Incomplete, Groups: orEmpty(list.Groups())}
	for _, h := range list.Hosts {
		if list.Incomplete != "" && len(h.Logins) > 0 {
			r.Unknown = append(r.Unknown, h.Name)
		}
	}
	if opt.JSON {
		enc := json.NewEncoder(j.Stdout)
		enc.SetIndent("", "  ")
		return enc.Encode(r)
	}
	_, err = io.WriteString(j.Stdout, r.text())
	return err
}

// selectHosts applies --host and --group.
func selectHosts(list *change.Listing, s *record.Summary, opt *runsOptions) error {
	if opt.Host != "" {
		other := func(h *change.Host) bool { return h.Name != opt.Host }
		if list.Hosts = slices.DeleteFunc(list.Hosts, other); len(list.Hosts) == 0 && !s.Fits(&record.Query{Host: opt.Host}) {
			return &usererr.Error{Msg: fmt.Sprintf("Run %s did not include the host %q.", s.ID, opt.Host)}
		}
	}
	if opt.Group == "" || opt.Group == "all" {
		return nil
	}
	members := map[string]bool{}
	if s.Hosts != nil {
		for _, name := range s.Members(opt.Group) {
			members[name] = true
		}
	}
	if len(members) == 0 {
		return &usererr.Error{Msg: fmt.Sprintf("The inventory of run %s had no hosts in the group %q.", s.ID, opt.Group)}
	}
	list.Hosts = slices.DeleteFunc(list.Hosts, func(h *change.Host) bool { return !members[h.Name] })
	return nil
}

func (r *changesReport) text() string {
	if !r.Recorded {
		return fmt.Sprintf("Run %s has no data about its changes, because an earlier release recorded it. It cannot be undone.\n", r.Run)
	}
	b := &strings.Builder{}
	hosts := 0
	for _, g := range r.Groups {
		hosts += len(g.Hosts)
	}
	switch {
	case hosts == 1:
		fmt.Fprintf(b, "Run %s changed 1 host.\n", r.Run)
	case hosts > 1:
		fmt.Fprintf(b, "Run %s changed %d hosts.\n", r.Run, hosts)
	case r.Check:
		fmt.Fprintf(b, "Run %s was a check run and recorded no changes.\n", r.Run)
	default:
		fmt.Fprintf(b, "Run %s recorded no changes.\n", r.Run)
	}
	if r.Incomplete != "" {
		fmt.Fprintf(b, "This list is incomplete: %s.\n", r.Incomplete)
	}
	if len(r.Unknown) > 0 {
		fmt.Fprintf(b, "There may be more changes on %s.\n", someHosts(r.Unknown))
	}
	for _, g := range r.Groups {
		n := g.Count
		fmt.Fprintf(b, "\n%s: %d reversible, %d not reversible", someHosts(g.Hosts), n.Exact+n.Counter, n.None)
		if n.Omitted > 0 {
			fmt.Fprintf(b, ", %d not listed", n.Omitted)
		}
		b.WriteString("\n")
		for i, s := range g.Steps {
			if i == 0 || s.Task != g.Steps[i-1].Task || s.Path != g.Steps[i-1].Path || s.User != g.Steps[i-1].User { // the items of a loop share a heading
				printTask(b, &s)
			}
			printStep(b, &s)
		}
	}
	return b.String()
}

func printTask(b *strings.Builder, s *change.Step) {
	fmt.Fprintf(b, "  %s", record.Cell(cmp.Or(s.Task, "unknown task")))
	if s.User != "" {
		fmt.Fprintf(b, ", as %s", record.Cell(s.User))
	}
	if s.Path != "" && s.Path[0] != '<' { // an ad hoc task has no file
		fmt.Fprintf(b, " (%s)", record.Cell(s.Path))
	}
	b.WriteString("\n")
}

var reversalText = map[wire.Reversal]string{
	wire.ReversalExact: "reversible", wire.ReversalCounter: "counter-action", wire.ReversalNone: "not reversible",
}

func printStep(b *strings.Builder, s *change.Step) {
	line := func(r wire.Reversal, text string) {
		fmt.Fprintf(b, "    %-14s  %s\n", reversalText[r], record.Cell(text))
	}
	for _, c := range s.Changes {
		text := strings.TrimSpace(string(c.Kind) + " " + c.Name)
		if s.Private {
			text += " (no_log)"
		}
		if c.Observed {
			text += " (observed)"
		}
		switch {
		case c.Before != c.After:
			text += ": " + cmp.Or(c.Before, "absent") + " -> " + cmp.Or(c.After, "absent")
		case c.After != "":
			text += ": " + c.After
		}
		if c.Note != "" {
			text += " (" + c.Note + ")"
		}
		line(c.Reversal, text)
	}
	if s.NotUndoable != "" {
		line(wire.ReversalNone, "not undoable: "+s.NotUndoable)
	}
	if s.Omitted > 0 {
		fmt.Fprintf(b, "    and %d more changes, which only the host has recorded\n", s.Omitted)
	}
}
