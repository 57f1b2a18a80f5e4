package plan

import (
	"encoding/json"
	"fmt"
	"io"
	"strings"

	"volant/controller/report/record"
	"volant/internal/plural"
)

// JSONVersion is raised when a field of the output of JSON is removed or changes its meaning.
const JSONVersion = 1

// Summary has the totals of a report.
type Summary struct {
	Hosts int `json:"hosts"`
	// Each host is in one of these: failed before changed, changed before uncertain.
	FailedHosts    int `json:"failed_hosts"`
	ChangedHosts   int `json:"changed_hosts"`
	UncertainHosts int `json:"uncertain_hosts"` // only tasks that check mode cannot evaluate may change them
	UnchangedHosts int `json:"unchanged_hosts"`
	PendingHosts   int `json:"pending_hosts,omitempty"` // not among Hosts
	// The numbers of entries of each class.
	Changes     int `json:"changes"`
	Unevaluated int `json:"not_evaluated"`
	AtApply     int `json:"known_at_apply"`
	// The numbers of resources with each action.
	ToAdd     int `json:"to_add"`
	ToChange  int `json:"to_change"`
	ToRemove  int `json:"to_remove"`
	MayChange int `json:"may_change"`
	Commands  int `json:"commands"`
	Restarts  int `json:"restarts"`
	// UnnamedRestarts says that a restart has no name yet, so it may stand for many services.
	UnnamedRestarts bool `json:"-"`
	// Tasks is the number of listed tasks, and AnyArguments that of those that apply allows with any arguments.
	Tasks        int `json:"tasks"`
	AnyArguments int `json:"any_arguments"`
}

// Summary counts the hosts, entries, resources and tasks.
func (r *Report) Summary() Summary { return r.summarize(r.Resources()) }

func (r *Report) summarize(resources []TaskResource) Summary {
	s := Summary{Hosts: len(r.Hosts), PendingHosts: len(r.Pending)}
	actions := map[Action]*int{
		ActionAdd: &s.ToAdd, ActionChange: &s.ToChange, ActionRemove: &s.ToRemove, ActionMaybe: &s.MayChange, ActionRun: &s.Commands, ActionRestart: &s.Restarts,
	}
	for i := range resources {
		if n := actions[resources[i].Action]; n != nil {
			*n++
		}
		if resources[i].Action == ActionRestart && strings.Contains(resources[i].Name, UnknownValue) {
			s.UnnamedRestarts = true
		}
	}
	tasks, unbound := map[string]bool{}, map[string]bool{}
	entries := map[Class]*int{ClassChange: &s.Changes, ClassUnevaluated: &s.Unevaluated, ClassAtApply: &s.AtApply}
	counter := map[string]*int{}
	for _, e := range r.Entries {
		tasks[e.Task.ID] = true
		if e.AllowsAny() {
			unbound[e.Task.ID] = true
		}
		if n := entries[e.Class]; n != nil {
			*n++
		}
		for _, host := range e.Hosts {
			if e.Class == ClassChange {
				counter[host] = &s.ChangedHosts
			} else if !e.ReadsOnly && counter[host] == nil {
				counter[host] = &s.UncertainHosts
			}
		}
	}
	for _, f := range r.Failures {
		for _, host := range f.Hosts {
			counter[host] = &s.FailedHosts
		}
	}
	for _, n := range counter {
		*n++
	}
	s.UnchangedHosts = max(0, s.Hosts-len(counter))
	s.Tasks, s.AnyArguments = len(tasks), len(unbound)
	return s
}

// String returns the summary as one line. It mentions restarts only if no change accounts for them.
func (s Summary) String() string {
	var parts []string
	add := func(n int, text string) {
		if n > 0 {
			parts = append(parts, text)
		}
	}
	add(s.ToAdd, fmt.Sprint(s.ToAdd, " to add"))
	add(s.ToChange, fmt.Sprint(s.ToChange, " to change"))
	add(s.ToRemove, fmt.Sprint(s.ToRemove, " to remove"))
	if parts == nil {
		restarts := plural.Count(s.Restarts, "restart")
		if s.UnnamedRestarts {
			restarts = "restarts known at apply"
		}
		add(s.Restarts, restarts)
	}
	add(s.MayChange, fmt.Sprint(s.MayChange, " may change"))
	add(s.Commands, plural.Count(s.Commands, "command"))
	hosts := plural.Count(s.Hosts, "host")
	text := "No changes."
	switch {
	case parts != nil:
		text = fmt.Sprintf("Plan: %s, on %d of %s.", strings.Join(parts, ", "), s.ChangedHosts+s.UncertainHosts, hosts)
		if s.FailedHosts > 0 {
			text += " " + plural.Count(s.FailedHosts, "host") + " could not be planned."
		}
	case s.FailedHosts > 0:
		text = fmt.Sprintf("Plan: %d of %s could not be planned.", s.FailedHosts, hosts)
	}
	if s.PendingHosts > 0 {
		text += " Offline and pending: " + plural.Count(s.PendingHosts, "host") + "."
	}
	if s.AnyArguments > 0 {
		text += fmt.Sprintf(" Apply allows %s with any arguments.", plural.Count(s.AnyArguments, "task"))
	}
	return text
}

// Document is the output of JSON.
type Document struct {
	FormatVersion int     `json:"format_version"`
	Summary       Summary `json:"summary"`
	Report
	Resources []TaskResource `json:"resources"`
}

// Document returns the report with its version, summary and resources.
func (r *Report) Document() Document {
	resources := r.Resources()
	d := Document{JSONVersion, r.summarize(resources), *r, resources}
	d.Playbooks, d.Hosts, d.Entries = append([]string{}, r.Playbooks...), append([]string{}, r.Hosts...), append([]Entry{}, r.Entries...)
	d.markHiddenDiffs()
	for i := range d.Entries { // the output has these facts as sentences
		e := &d.Entries[i]
		e.Reason, e.Withheld, e.Shortened = e.FullReason(), "", false
	}
	return d
}

// hiddenDiff stands for the diff of a private file.
const hiddenDiff = "(content hidden: private file)"

// markHiddenDiffs gives each changed private file a diff that says so. A program that prints the
// diffs would otherwise show such a change as an empty one.
func (d *Document) markHiddenDiffs() {
	for i, e := range d.Entries {
		if e.Diff == "" && e.Class == ClassChange && e.HidesPrivate() {
			d.Entries[i].Diff = hiddenDiff + "\n"
		}
	}
	for i, r := range d.Resources {
		if len(r.Details) == 0 && r.hidesPrivate {
			d.Resources[i].Details = []string{hiddenDiff}
		}
	}
}

// JSON writes the whole report for programs.
func JSON(w io.Writer, r *Report) error {
	var b strings.Builder
	encoder := json.NewEncoder(&b)
	encoder.SetEscapeHTML(false)
	encoder.SetIndent("", "  ")
	if err := encoder.Encode(r.Document()); err != nil {
		return err
	}
	_, err := io.WriteString(w, record.PrintableJSON(b.String()))
	return err
}
