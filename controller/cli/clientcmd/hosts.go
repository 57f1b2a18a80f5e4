package clientcmd

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"volant/controller/cli"
	"volant/internal/manual"
)

// HostsCommand is volant hosts.
var HostsCommand = &cli.Command{
	Run: hostsMain,
	Page: manual.Page{
		Summary: "list and inspect the hosts of a server",
		Text:    []string{"Shows what the server's runs last found on each host. " + tokenText},
		Actions: []manual.Action{
			{Name: "list", Aliases: []string{""}, Options: "on json group status search", Summary: "list the hosts (the default)"},
			{
				Name: "show", Implied: true, Args: "HOST", Options: "on json", Summary: "show the status of each job on a host",
				Text: "It also says why the host has that status, and what happens next. The word show may be left out.",
			},
			{Name: "facts", Args: "HOST", Options: "on json", Summary: "print the facts of a host as JSON"},
			{Name: "enrolled", Options: "on json", Summary: "list the hosts with outbound agents", Text: "It requires the role administrator."},
		},
		Environment: cli.ConfigEnvironment, Exit: cli.PlainExit,
		Examples: []manual.Item{{Term: "volant hosts --group web --status drifted", Text: "list the drifted hosts of a group"}},
		See:      []string{"volant findings", "volant updates"},
	},
}

type host struct {
	Name, Status, System, Kernel string

	Groups   []string
	Departed bool
	LastSeen time.Time `json:"last_seen_at"`
	Jobs     []hostJob
}

// hostJob is the last result of a job on a host.
type hostJob struct {
	Job, Status string
	Summary     string
	Since       time.Time
	Run         string `json:"run_id"`
	Removed     bool
	JobRemoved  bool `json:"job_removed"`
	Findings    []finding
	Truncated   bool `json:"findings_truncated"`
}

func (h *host) status() string {
	if h.Departed {
		return "Departed"
	}
	return label(h.Status)
}

// convergence is the state of a host in a job with converge.
type convergence struct{ Project, Job, Status, Reason, Cause string }

// hostWatch is the state of a host in a job with watch.
type hostWatch struct{ Project, Job, Problem string }

type enrolledHost struct {
	Name, Project string
	Groups        []string
	Connected     bool
}

func hostsMain(ctx context.Context, p *cli.Process, args []string) error {
	var opt struct {
		actionOptions
		Group  *string `placeholder:"GROUP" help:"List only the hosts of this inventory group."`
		Status *string `placeholder:"STATUS" help:"List only hosts with this status: in_sync, drifted, pending_changes, failed, unreachable, new or unknown."`
		Search *string `placeholder:"TEXT" help:"List only hosts with this text in their names."`
	}
	r, err := opt.start(p, &opt, args)
	if err != nil {
		return err
	}
	path := "hosts/" + url.PathEscape(opt.Name)
	switch opt.Action {
	case "show":
		return printResult(ctx, r, http.MethodGet, path, nil, func(h host) error { return r.showHost(ctx, h) })
	case "facts":
		r.Printable(true)
		return printResult(ctx, r, http.MethodGet, path+"/facts", nil, func(facts json.RawMessage) error { return r.PrintJSON(facts) })
	case "enrolled":
		return listAll(ctx, r, "enrolled-hosts", nil, "HOST\tCONNECTED\tPROJECT\tGROUPS", func(h enrolledHost) []string {
			connected := "no"
			if h.Connected {
				connected = "yes"
			}
			return []string{h.Name, connected, cmp.Or(h.Project, "-"), strings.Join(h.Groups, ", ")}
		})
	}
	query := filters{"group": opt.Group, "status": opt.Status, "q": opt.Search}.query()
	return listAll(ctx, r, "hosts", query, "HOST\tSTATUS\tLAST SEEN\tSYSTEM", func(h host) []string {
		return []string{h.Name, h.status(), localTime(h.LastSeen), cmp.Or(h.System, "-")}
	})
}

func (r *remote) showHost(ctx context.Context, h host) error {
	holds, err := itemsOfHost[hold](ctx, r, "holds", h.Name)
	if err != nil {
		return err
	}
	convergences, err := itemsOfHost[convergence](ctx, r, "convergence", h.Name)
	if err != nil {
		return err
	}
	items, _, err := r.List(ctx, "hosts/"+url.PathEscape(h.Name)+"/watches", url.Values{}, 0)
	if err != nil {
		return err
	}
	watches, err := decodeAll[hostWatch](items)
	if err != nil {
		return err
	}

	var d details
	d.add("Host", h.Name)
	d.add("Status", h.status())
	d.add("Last seen", localTime(h.LastSeen))
	d.add("System", h.System)
	d.add("Kernel", h.Kernel)
	d.add("Groups", h.Groups...)
	for _, j := range h.Jobs {
		if j.JobRemoved { // nothing can change its last result, which does not count
			continue
		}
		text := fmt.Sprintf("%s since %s, run %s", label(j.Status), localTime(j.Since), j.Run)
		if j.Removed {
			text += "; the host has since left the job or was replaced"
		}
		d.add("Job "+j.Job, text)
		d.add("  Summary", j.Summary)
		for _, f := range j.Findings {
			d.add("  Cause", f.cause())
		}
		if j.Truncated {
			d.add("  Note", "The run has further findings.")
		}
	}
	if len(h.Jobs) > 0 && !slices.ContainsFunc(h.Jobs, func(j hostJob) bool { return !j.JobRemoved }) {
		d.add("Note", "All jobs that ran on the host were removed.")
	}
	for _, w := range watches {
		if w.Problem != "" {
			d.add("Watch of "+w.Project+"/"+w.Job, "The status may be out of date: "+firstLine(w.Problem))
		}
	}
	for _, c := range convergences {
		if why := cmp.Or(c.Reason, c.Cause); why != "" {
			d.add("Convergence of "+c.Project+"/"+c.Job, label(c.Status)+": "+firstLine(why))
		}
	}
	for _, held := range holds {
		d.add(fmt.Sprint("Hold ", held.ID), held.Project+"/"+held.Job+" since "+localTime(held.Since), "by "+held.holder(), "run "+held.Run)
	}
	return d.write(r.Stdout)
}

// itemsOfHost returns the items of a collection that concern a host.
func itemsOfHost[T any](ctx context.Context, r *remote, collection, name string) ([]T, error) {
	items, _, err := r.List(ctx, collection, url.Values{"host": {name}}, 0)
	if err != nil {
		return nil, err
	}
	return decodeAll[T](items)
}
