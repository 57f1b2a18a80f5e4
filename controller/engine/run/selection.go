package run

import (
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"

	"volant/controller/project/inventory"
	"volant/controller/report/record"
	"volant/internal/jobenv"
)

// readSelection returns what the limit of a run stands for: without a server, the limit itself.
func (p *Project) readSelection(limit string) (s jobenv.Selection, _ error) {
	path, _ := p.Getenv(jobenv.SelectionFile)
	if st, err := os.Stat(path); err != nil || !st.Mode().IsRegular() { // a run that a task starts inherits only the variable
		return jobenv.Selection{Limit: limit}, nil
	}
	text, err := os.ReadFile(path) //nolint:gosec // the server has passed it
	if err != nil {
		return s, fmt.Errorf("reading the hosts that the server has selected: %w", err)
	}
	if json.Unmarshal(text, &s) != nil || s.Text == "" { // in such a run, the descriptor may be another file's
		return jobenv.Selection{Limit: limit}, nil
	}
	return s, nil
}

// matcher returns a test for the hosts of a limit. A limit with a file is taken to match all.
func (p *Project) matcher(limit string) (func(host string) bool, error) {
	if limit == "" || strings.Contains(limit, "@") {
		return func(string) bool { return true }, nil
	}
	hosts, err := p.Inventory.Match(limit)
	names := make(map[string]bool, len(hosts))
	for _, h := range hosts {
		names[h.Name] = true
	}
	return func(host string) bool { return names[host] }, err
}

// explainLimit sets p.Selection, and warns about the hosts that the run leaves out although they
// were asked for.
func (p *Project) explainLimit(limit string) error {
	s, err := p.readSelection(limit)
	if err != nil {
		return err
	}
	if s.Limit == "" && s.Text == "" { // splitting a limit compiles a large regular expression
		p.Selection = record.Selection{}
		return nil
	}
	inJob, err := p.matcher(s.JobLimit)
	if err != nil {
		return fmt.Errorf("matching the job's limit: %w", err)
	}
	p.Selection = record.Selection{LimitText: s.Text}
	if p.Selection.Unmatched, err = p.unmatched(s, inJob); err != nil || len(s.Held) == 0 {
		return err
	}

	requested, err := p.matcher(s.Limit)
	p.Selection.Held = slices.DeleteFunc(s.Held, func(host string) bool { return !inJob(host) || !requested(host) })
	if len(p.Selection.Held) > 0 {
		p.tell().Note("%s", p.Selection.HeldNote())
	}
	return err
}

// unmatched returns the requested patterns and names that select no host of the job.
func (p *Project) unmatched(s jobenv.Selection, inJob func(host string) bool) (parts []string, _ error) {
	for _, part := range inventory.SplitPatterns(s.Limit) {
		pattern := strings.TrimLeft(part, "!&")
		if pattern == "" || pattern[0] == '@' {
			continue
		}
		hosts, err := p.Inventory.Match(pattern) // which warns about an unknown name
		switch {
		case err != nil:
			return nil, err
		case len(hosts) == 0 && pattern != "all":
			parts = append(parts, pattern)
		case len(hosts) > 0 && pattern == part && !slices.ContainsFunc(hosts, func(h *inventory.Host) bool { return inJob(h.Name) }):
			p.tell().Note("The limit %s matches only hosts outside the job's limit, %s.", record.Cell(pattern), record.Cell(s.JobLimit))
			parts = append(parts, pattern)
		}
	}
	for _, name := range s.Hosts {
		if p.Inventory.Host(name) == nil || !inJob(name) {
			parts = append(parts, name)
		}
	}
	return parts, nil
}
