package record

import (
	"iter"
	"slices"
	"time"
)

const typeDue = "due"

// DueWithin is how long later runs look for the handlers that an apply left due.
const DueWithin = 30 * 24 * time.Hour

// DueVariable is the environment variable with the path of a JSON file, in which a server gives a
// run the due handlers by host. It makes a run without a plan track them too.
const DueVariable = "VOLANT_DUE_FILE"

// Due is the state of the follow-up work on some hosts of a run. It replaces their earlier lines.
type Due struct {
	Hosts     []string   `json:"hosts,omitempty"`
	FollowUps []FollowUp `json:"follow_ups,omitempty"`
	// Run is the apply that wrote the line. Records leave it out.
	Run string `json:"run,omitempty"`
}

func (*Due) kind() string { return typeDue }

// FollowUp is the work that a task's change still requires. It is done if it has no Handlers and
// is not Registered.
type FollowUp struct {
	// Task is the ID of the task in the plan. Play and Name are digests of names, which identify the
	// task after the playbook was edited.
	Task string `json:"task,omitempty"`
	Play string `json:"play,omitempty"`
	Name string `json:"name,omitempty"`
	// Handlers were notified and have not completed. Their names are not rendered.
	Handlers []string `json:"handlers,omitempty"`
	// Registered says that later tasks may still depend on the registered result being changed.
	Registered bool `json:"registered,omitempty"`
	// Uncertain says that the change may not have been made.
	Uncertain bool `json:"uncertain,omitempty"`
	// Handler says that the task is itself a handler.
	Handler bool `json:"handler,omitempty"`
	// Run is the apply that left the work, if that applied another plan.
	Run string `json:"run,omitempty"`
	// Readers are the IDs of the tasks whose conditions use the result. Only plans have them.
	Readers []string `json:"readers,omitempty"`
}

// HasHandlers reports whether a handler is certain to be due.
func (d *Due) HasHandlers() bool {
	return slices.ContainsFunc(d.FollowUps, func(f FollowUp) bool { return len(f.Handlers) > 0 && !f.Uncertain })
}

// ReadDue returns the last Due line of each host in the record. After an error, it has those read so far.
func (s *Summary) ReadDue() (map[string]*Due, error) {
	hosts := map[string]*Due{}
	err := visitLines(s.Path, typeDue, func(line Due) {
		state := &Due{FollowUps: line.FollowUps, Run: s.ID}
		for _, host := range line.Hosts {
			hosts[host] = state
		}
	})
	return hosts, err
}

// LatestDue returns, for each host, the state that the latest apply left. runs are those of one
// project and inventory, the latest first. Unless digest is "", only applies of that plan count.
// An apply that is in progress does not count, nor does one on the hosts where it was undone.
func LatestDue(runs iter.Seq[*Summary], digest string) map[string]*Due {
	latest, undone := map[string]*Due{}, map[[2]string]bool{}
	for s := range runs {
		if s.Hosts == nil || s.Check || s.State == StateRunning {
			continue
		}
		if s.Command == "undo" && s.End != nil {
			for _, h := range s.End.Hosts {
				if h.Failed+h.Unreachable == 0 {
					undone[[2]string{s.Pattern, h.Host}] = true
				}
			}
		}
		if s.PlanDigest == "" || digest != "" && s.PlanDigest != digest {
			continue
		}
		hosts, _ := s.ReadDue() // earlier lines of a damaged record name more work, not less
		for host, state := range hosts {
			if latest[host] == nil && !undone[[2]string{s.ID, host}] {
				latest[host] = state
			}
		}
		if s.End != nil && s.End.Code == 0 && s.Limit == "" {
			break
		}
	}
	return latest
}
