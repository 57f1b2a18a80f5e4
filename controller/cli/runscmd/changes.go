package runscmd

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"volant/controller/change"
	"volant/controller/cli"
	"volant/controller/project/usererr"
	"volant/controller/report/record"
	"volant/internal/plural"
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
		return j.PrintJSON(r)
	}
	_, err = io.WriteString(j.Stdout, r.text(j.Display.Verbosity > 0))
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
	if len(members) == 0 && s.Hosts != nil && s.IsPartial() {
		return &usererr.Error{Msg: fmt.Sprintf("Run %s did not include a host of the group %q.", s.ID, opt.Group)}
	}
	if len(members) == 0 {
		return &usererr.Error{Msg: fmt.Sprintf("The inventory of run %s had no hosts in the group %q.", s.ID, opt.Group)}
	}
	list.Hosts = slices.DeleteFunc(list.Hosts, func(h *change.Host) bool { return !members[h.Name] })
	return nil
}

// text summarizes files by directory, unless all is set.
func (r *changesReport) text(all bool) string {
	if !r.Recorded {
		return fmt.Sprintf("Run %s has no data about its changes, because an earlier release recorded it. It cannot be undone.\n", r.Run)
	}
	b := &strings.Builder{}
	hosts, summarized := 0, false
	for _, g := range r.Groups {
		hosts += len(g.Hosts)
	}
	switch {
	case hosts > 0:
		fmt.Fprintf(b, "Run %s changed %s.\n", r.Run, plural.Count(hosts, "host"))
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
		for _, s := range byTask(g.Steps) {
			printTask(b, &s)
			summarized = printStep(b, &s, all) || summarized
		}
	}
	if summarized {
		b.WriteString("\nAdd -v to list every change.\n")
	}
	return b.String()
}
