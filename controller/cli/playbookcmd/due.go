package playbookcmd

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"volant/controller/change/plan"
	"volant/controller/change/undo"
	"volant/controller/engine/run"
	"volant/controller/report/record"
)

// readDue reads the file that record.DueVariable names.
func readDue(path string) (due map[string]*record.Due, _ error) {
	text, err := os.ReadFile(path)
	if err == nil {
		err = json.Unmarshal(text, &due)
	}
	if err != nil {
		return nil, fmt.Errorf("reading the due handlers: %w", err)
	}
	return due, nil
}

// trackDue gives a run without a plan a ledger, if its server asks for that.
func (p *runner) trackDue(r *run.Request) error {
	path, ok := p.Getenv(record.DueVariable)
	if !ok || r.Check || p.applying != nil {
		return nil
	}
	_ = os.Unsetenv(record.DueVariable) // a task may start volant, which does not have the file
	due, err := readDue(path)
	if err != nil {
		return err
	}
	r.Ledger = plan.NewUnplannedLedger(due)
	r.Ledger.Write = p.recording.Line
	return nil
}

// earlierApplies returns what earlier applies have left due on each host: those of the plan with
// this digest, or for "" those of the same directory, playbooks and inventory.
func (p *runner) earlierApplies(r *run.Request, digest string) (map[string]*record.Due, error) {
	if path, ok := p.Getenv(record.DueVariable); ok {
		return readDue(path)
	}
	dir := record.Dir(filepath.Join(p.StateDir(), "records"))
	ids, _ := dir.IDs() // without records, the plan says what may be due
	return record.LatestDue(func(yield func(*record.Summary) bool) {
		for _, id := range ids {
			s, err := dir.Outline(id)
			if err != nil || s.Hosts == nil || !record.IsID(id) {
				continue
			}
			if time.Since(s.Begun) > record.DueWithin {
				return
			}
			related := digest != "" || s.PlanDigest == "" || (p.sameInventory(s, r) && p.samePaths(s.Playbooks, r.Playbooks))
			if related && s.Command == undo.Command && !s.Check { // LatestDue needs its hosts
				if s, err = dir.Summary(id); err != nil {
					continue
				}
			}
			if related && !yield(s) {
				return
			}
		}
	}, digest), nil
}

// sameInventory reports whether a recorded run had the directory and the inventory of a request.
func (p *runner) sameInventory(s *record.Summary, r *run.Request) bool {
	inventory := r.Inventory
	if len(inventory) == 0 {
		inventory = p.Config.Strings("DEFAULT_HOST_LIST")
	}
	return s.Dir == p.Project.Dir && p.samePaths(s.Inventory, inventory)
}

func (p *runner) samePaths(a, b []string) bool {
	return slices.EqualFunc(a, b, func(a, b string) bool { return p.Absolute(a) == p.Absolute(b) })
}
