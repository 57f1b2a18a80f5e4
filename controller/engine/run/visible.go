package run

import (
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"volant/controller/project/inventory"
	"volant/controller/project/reads"
	"volant/internal/jobenv"
)

// maxListFile bounds a file of names that a server passes.
const maxListFile = 64 << 20

// ListedNames returns the lines of the file that an environment variable names. set is false
// without the variable. The file may be a pipe, so call it once.
func ListedNames(env Surroundings, variable string) (names []string, set bool, err error) {
	path, _ := env.Getenv(variable)
	if path == "" {
		return nil, false, nil
	}
	f, err := os.Open(path)
	if err != nil {
		return nil, true, fmt.Errorf("reading %s: %w", variable, err)
	}
	defer f.Close() //nolint:errcheck // only read
	text, err := io.ReadAll(io.LimitReader(f, maxListFile+1))
	if err != nil {
		return nil, true, fmt.Errorf("reading %s: %w", variable, err)
	}
	if len(text) > maxListFile {
		return nil, true, fmt.Errorf("the file of %s is larger than %d MiB", variable, maxListFile>>20)
	}
	return strings.FieldsFunc(string(text), func(r rune) bool { return r == '\n' }), true, nil
}

// readVisibleHosts reads jobenv.VisibleHosts, unless an earlier run of the project has.
func (r *Prepared) readVisibleHosts() error {
	p := r.project
	if p.hides != nil {
		return nil
	}
	lines, set, err := ListedNames(p.Surroundings, jobenv.VisibleHosts)
	if !set || err != nil {
		return err
	}
	if len(lines) == 0 || (lines[0] != jobenv.OnlyHosts && lines[0] != jobenv.ExceptHosts) {
		return fmt.Errorf("the file of %s must start with the line %q or %q", jobenv.VisibleHosts, jobenv.OnlyHosts, jobenv.ExceptHosts)
	}
	listsHidden := lines[0] == jobenv.ExceptHosts
	listed := make(map[string]bool, len(lines))
	for _, name := range lines[1:] {
		listed[name] = true
	}
	p.hides = func(name string) bool { return listed[name] == listsHidden }
	return nil
}

// hideHosts applies jobenv.VisibleHosts to the inventory. The hosts that the plays select stay
// visible, and so do those that the run's plan has seen.
func (r *Prepared) hideHosts(selected []*inventory.Host) {
	if r.project.hides == nil {
		return
	}
	var names []string
	for _, h := range selected {
		names = append(names, h.Name)
	}
	if hold := r.request.Hold; hold != nil {
		names = slices.Concat(names, hold.Plan.Report.Hosts, hold.Plan.Report.Pending)
	}
	r.project.Inventory.Reveal(names)
	r.project.Inventory.Hide(r.project.hides)
}

// requireGroups fails if a group of jobenv.RequiredGroups has no visible host.
func requireGroups(p *Project) error {
	names, _ := p.Getenv(jobenv.RequiredGroups)
	visible := func(h *inventory.Host) bool { return !p.Inventory.Hidden(h.Name) }
	for name := range strings.SplitSeq(names, "\n") {
		if name == "" {
			continue
		}
		if g := p.Inventory.Group(name); g == nil || !slices.ContainsFunc(g.AllHosts(), visible) {
			return fmt.Errorf("the group %s has no host that has converged; only a run that a user requests applies that", name)
		}
	}
	return nil
}

// Track reports to t what the tasks of the run read. t may be nil.
func (r *Prepared) Track(t *reads.Tracker) { r.store.Track(t) }
