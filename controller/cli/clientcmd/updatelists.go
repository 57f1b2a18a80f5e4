package clientcmd

import (
	"cmp"
	"context"
	"encoding/csv"
	"encoding/json"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"

	"volant/controller/report/record"
	"volant/internal/plural"
)

// update is the API's update, of all hosts or of one.
type update struct {
	Package, Installed, Version, Blocked string

	Security        bool
	SecurityUnknown bool      `json:"security_unknown"`
	Hosts           int       `json:"host_count"`
	FirstSeen       time.Time `json:"first_seen_at"`
}

// updateHost is the part of the API's host that the tables show.
type updateHost struct {
	Host     string
	Statuses []string
	Count    *int      `json:"update_count"`
	Security *int      `json:"security_update_count"`
	Reboot   []string  `json:"reboot_reasons"`
	Services []string  `json:"outdated_services"`
	Unknown  []string  `json:"unknown_reasons"`
	Asked    time.Time `json:"asked_at"`
	Updates  []update
}

// details explains the statuses of the host.
func (h *updateHost) details() string {
	var parts []string
	for _, part := range [][2]string{
		{"reboot", strings.Join(h.Reboot, "; ")}, {"services", strings.Join(h.Services, ", ")}, {"unknown", strings.Join(h.Unknown, "; ")},
	} {
		if part[1] != "" {
			parts = append(parts, part[0]+" ("+part[1]+")")
		}
	}
	return strings.Join(parts, ", ")
}

// updateTable is a table for a terminal, or CSV.
type updateTable struct {
	csv  bool
	rows [][]string // the first is the heading
}

func (t *updateTable) add(cells ...string) { t.rows = append(t.rows, cells) }

func (t *updateTable) time(at time.Time) string {
	switch {
	case !t.csv:
		return localTime(at)
	case at.IsZero():
		return ""
	}
	return at.UTC().Format(time.RFC3339)
}

func (t *updateTable) security(u update) string {
	switch {
	case u.SecurityUnknown:
		return t.count(nil)
	case t.csv:
		return strconv.FormatBool(u.Security)
	}
	return map[bool]string{true: "yes", false: "no"}[u.Security]
}

func (t *updateTable) count(n *int) string {
	switch {
	case n != nil:
		return strconv.Itoa(*n)
	case t.csv:
		return ""
	}
	return "unknown"
}

func (t *updateTable) print(r *remote) error {
	for _, row := range t.rows {
		for i := range row {
			row[i] = record.Cell(row[i])
		}
	}
	if t.csv {
		for _, row := range t.rows {
			record.SpreadsheetCells(row...)
		}
		return csv.NewWriter(r.Stdout).WriteAll(t.rows)
	}

	table := tabwriter.NewWriter(r.Stdout, 0, 0, 2, ' ', 0)
	for i, row := range t.rows {
		for j, cell := range row {
			row[j] = cmp.Or(cell, "-")
			if i == 0 {
				row[j] = strings.ToUpper(strings.ReplaceAll(cell, "_", " "))
			}
		}
		fmt.Fprintln(table, strings.Join(row, "\t"))
	}
	return table.Flush()
}

// fetchList returns the items of a list. If the output is JSON, it prints them and returns none.
func fetchList[T any](ctx context.Context, r *remote, path string, query url.Values) ([]T, error) {
	items, _, err := r.List(ctx, path, query, 0)
	if err != nil {
		return nil, err
	}
	if r.json {
		return nil, r.PrintJSON(items)
	}
	list := make([]T, len(items))
	for i, text := range items {
		if err := json.Unmarshal(text, &list[i]); err != nil {
			return nil, err
		}
	}
	return list, nil
}

func listUpdates(ctx context.Context, r *remote, opt *updatesOptions) error {
	query := opt.selection()
	if opt.Security {
		query.Set("security", "true")
	}
	list, err := fetchList[update](ctx, r, "updates", query)
	if err != nil {
		return err
	}

	if !r.json {
		kind := func(u update) int { return map[bool]int{false: 1}[u.Security] }
		slices.SortStableFunc(list, func(a, b update) int { return cmp.Or(kind(a)-kind(b), a.FirstSeen.Compare(b.FirstSeen)) })
		t := &updateTable{csv: opt.CSV}
		t.add("package", "version", "security", "hosts", "first_seen")
		for _, u := range list {
			t.add(u.Package, u.Version, t.security(u), strconv.Itoa(u.Hosts), t.time(u.FirstSeen))
		}
		if err := t.print(r); err != nil {
			return err
		}
		warnOfNoMatch(r, opt, len(list))
	}
	return warnOfUnknownHosts(ctx, r, opt)
}

// warnOfNoMatch keeps a name or version in another form from passing for an installed update.
func warnOfNoMatch(r *remote, opt *updatesOptions, matches int) {
	if opt.Package != nil && matches == 0 {
		fmt.Fprintln(r.Stderr, "No pending update matches. --package takes the exact name and version that volant updates lists.")
	}
}

// warnOfUnknownHosts keeps a short list from passing for a fleet that is up to date.
func warnOfUnknownHosts(ctx context.Context, r *remote, opt *updatesOptions) error {
	query := url.Values{"limit": {"1"}}
	if opt.Job != nil {
		query.Set("job", *opt.Job)
	}
	var fleet struct {
		Hosts  int            `json:"host_count"`
		Counts map[string]int `json:"host_counts"`
	}
	if err := r.Get(ctx, "updates?"+query.Encode(), &fleet); err != nil {
		return err
	}

	switch unknown := fleet.Counts["unknown"]; {
	case fleet.Hosts == 0:
		fmt.Fprintln(r.Stderr, "No host has been asked about its updates. Set updates: true on a job, and run it.")
	case unknown > 0:
		fmt.Fprintf(r.Stderr, "Answers are unknown for %d of %s. See: volant updates hosts --status unknown\n", unknown, plural.Count(fleet.Hosts, "host"))
	}
	return nil
}

func listUpdateHosts(ctx context.Context, r *remote, opt *updatesOptions) error {
	hosts, err := fetchList[updateHost](ctx, r, "updates/hosts", opt.selection())
	if err != nil {
		return err
	}

	t := &updateTable{csv: opt.CSV}
	if opt.Package != nil {
		t.add("host", "installed", "version", "security", "blocked", "first_seen")
		for _, h := range hosts {
			for _, u := range h.Updates {
				t.add(h.Host, u.Installed, u.Version, t.security(u), u.Blocked, t.time(u.FirstSeen))
			}
		}
	} else {
		t.add("host", "statuses", "updates", "security_updates", "asked", "details")
		for _, h := range hosts {
			t.add(h.Host, strings.Join(h.Statuses, ","), t.count(h.Count), t.count(h.Security), t.time(h.Asked), h.details())
		}
	}
	if !r.json {
		if err := t.print(r); err != nil {
			return err
		}
		warnOfNoMatch(r, opt, len(hosts))
	}
	if leavesOutUnknown := opt.Package != nil || (opt.Status != nil && *opt.Status != "unknown"); leavesOutUnknown {
		return warnOfUnknownHosts(ctx, r, opt)
	}
	return nil
}

func showHostUpdates(ctx context.Context, r *remote, opt *updatesOptions) error {
	hosts, err := fetchList[updateHost](ctx, r, "hosts/"+url.PathEscape(opt.Name)+"/updates", url.Values{})
	if err != nil || r.json {
		return err
	}
	if len(hosts) == 0 {
		return fmt.Errorf("no job collects the updates of %s", record.Cell(opt.Name))
	}

	t := &updateTable{csv: opt.CSV}
	t.add("package", "installed", "version", "security", "blocked", "first_seen")
	for _, h := range hosts {
		for _, u := range h.Updates {
			t.add(u.Package, u.Installed, u.Version, t.security(u), u.Blocked, t.time(u.FirstSeen))
		}
	}
	if err := t.print(r); err != nil {
		return err
	}
	for _, h := range hosts {
		if details := h.details(); details != "" {
			fmt.Fprintln(r.Stderr, record.Cell(h.Host+": "+details))
		}
	}
	return nil
}
