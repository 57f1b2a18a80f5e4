// Package plan saves the changes that a check run found, and restricts a later run to them.
package plan

import "time"

// Class says how well check mode could evaluate a task, and so what binds it at apply.
type Class string

// The classes of entries.
const (
	ClassChange      Class = "change"         // check mode found the change; apply allows exactly that
	ClassUnevaluated Class = "not_evaluated"  // such as a command; apply allows the same arguments
	ClassAtApply     Class = "known_at_apply" // it depends on earlier tasks; apply allows the arguments that are known
)

// UnknownValue stands for a value, or a part of a text, that only apply can compute.
const UnknownValue = "(known at apply)"

// Check is what check mode reported for an entry, before changed_when.
type Check string

// The results of check mode. Plans of 0.3.0 have none.
const (
	CheckChanged   Check = "changed"
	CheckUnchanged Check = "unchanged" // it is listed because an earlier change may affect it
	CheckNone      Check = "not_evaluated"
)

// Report is the part of a plan that people and programs read. It has no secrets.
// Its texts come from playbooks and hosts.
type Report struct {
	Run       string    `json:"run"` // the ID of the check run
	Created   time.Time `json:"created"`
	Playbooks []string  `json:"playbooks"`
	Commit    string    `json:"commit,omitempty"`
	Dirty     bool      `json:"dirty,omitempty"` // tracked files differ from Commit
	Hosts     []string  `json:"hosts"`           // all that the plays name, in the order of the inventory
	// Entries are in the order of the tasks. Hosts on which a task does the same share an entry.
	Entries []Entry `json:"entries"`
	// Failures are the hosts that could not be planned. Apply changes nothing on them.
	Failures []Failure `json:"failures,omitempty"`

	// LeadingHosts are the planned hosts of run_once tasks that would or may change something, in
	// the order of the tasks. Other waves skip those tasks, so a rollout begins with these hosts.
	LeadingHosts []string `json:"leading_hosts,omitempty"`

	// Waves are those of the job's rollout, and WavesError says why it would be refused or why they
	// are unknown. A server adds them to a plan that is shown. They are not stored with it.
	Waves      []Wave `json:"waves,omitempty"`
	WavesError string `json:"waves_error,omitempty"`

	// Unfolded has Text and Markdown list every entry (see Fold), and Text print whole scripts.
	Unfolded bool `json:"-"`

	// These are only set for a job with converge. Pending hosts were offline, and are not among Hosts.
	Pending []string `json:"pending_hosts,omitempty"`
	// RunOnceHosts are those on which a task with run_once would or may change something.
	// The plan of a rollback has them too.
	RunOnceHosts []string `json:"run_once_hosts,omitempty"`
	// RunOnceTasks are those tasks, in their order.
	RunOnceTasks []Task `json:"run_once_tasks,omitempty"`
}

// Task identifies a task of a plan.
type Task struct {
	// ID is the same in every run of the same project and options, whichever hosts the run has.
	ID      string `json:"id"`
	Play    string `json:"play,omitempty"`
	Name    string `json:"name"`
	Module  string `json:"module"`
	Path    string `json:"path,omitempty"` // FILE:LINE in the project
	Handler bool   `json:"handler,omitempty"`
}

// Entry is one distinct thing that apply may do.
type Entry struct {
	Class Class    `json:"class"`
	Task  Task     `json:"task"`
	Hosts []string `json:"hosts"`
	// Times is how often it occurs on each host, such as a handler at several flushes; 0 for once.
	Times int `json:"times,omitempty"`
	// Delegate is the host on which the task acts, if that is another one.
	Delegate string `json:"delegate_to,omitempty"`
	Item     string `json:"item,omitempty"`      // the label of a loop's item
	Args     string `json:"arguments,omitempty"` // rendered, as a JSON object
	Diff     string `json:"diff,omitempty"`      // a unified diff, without color
	// PrivateDiff is the diff of a private file. It is in no format, and only SealPrivate stores it.
	PrivateDiff string `json:"-"`
	// Environment, a JSON object, and BecomeUser are the rendered keywords, if the task has them.
	Environment string `json:"environment,omitempty"`
	BecomeUser  string `json:"become_user,omitempty"`
	Check       Check  `json:"check,omitempty"`
	// Caveat says in a few words why apply may do something else than check mode reported, as in
	// "follows a command".
	Caveat string `json:"caveat,omitempty"`
	// Unexpected says that the task's condition does not hold now, or that nothing notifies the handler
	// now. That may be different at apply.
	Unexpected bool `json:"unexpected,omitempty"`
	// Precaution says that the task has nothing to do now. Apply allows it because an earlier task
	// has effects that the plan does not know.
	Precaution bool `json:"precaution,omitempty"`
	// Unknown names the arguments that contain UnknownValue. It has "content" for a file that a
	// template makes of such values.
	Unknown []string `json:"unknown_arguments,omitempty"`
	// AnyArguments says that no argument is known, so that apply allows any.
	AnyArguments bool `json:"any_arguments,omitempty"`
	// Observed is what check mode found on the host besides the diff.
	Observed Observed `json:"observed,omitzero"`
	// Reason says why the class is not ClassChange. Output has FullReason in its place.
	Reason string `json:"reason,omitempty"`
	// Withheld says why content is left out, and Shortened that the end of a long argument is.
	Withheld  Withheld `json:"withheld,omitempty"`
	Shortened bool     `json:"shortened,omitempty"`
	// ReadsOnly says that the task is known not to change anything.
	ReadsOnly bool `json:"reads_only,omitempty"`
}

// Failure is an error that ended the plan of some hosts.
type Failure struct {
	Task        Task     `json:"task"`
	Hosts       []string `json:"hosts"`
	Message     string   `json:"message"`
	Unreachable bool     `json:"unreachable,omitempty"`
}

// Changed returns the IDs of the tasks that would or may change each host. Other hosts are missing.
func (r *Report) Changed() map[string][]string {
	tasks := map[string][]string{}
	for _, e := range r.Entries {
		if e.ReadsOnly {
			continue
		}
		for _, host := range e.Hosts {
			if list := tasks[host]; len(list) == 0 || list[len(list)-1] != e.Task.ID {
				tasks[host] = append(list, e.Task.ID)
			}
		}
	}
	return tasks
}
