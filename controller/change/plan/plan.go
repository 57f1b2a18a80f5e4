package plan

import "volant/controller/report/record"

// Plan is what a check run found, and what a later run is held to.
type Plan struct {
	Report Report `json:"report"`
	// Salt and KeyCheck give the Key of the digests; see Plan.Key.
	Salt     []byte    `json:"salt"`
	KeyCheck string    `json:"key_check"`
	Options  Options   `json:"options"`
	Inputs   Inputs    `json:"inputs"`
	Bindings []Binding `json:"bindings"`
	// Private has the diffs of private files in age format; see SealPrivate.
	Private   []byte    `json:"private,omitempty"`
	FollowUps FollowUps `json:"follow_ups,omitzero"`
	// Topology is set for a job with a rollout.
	Topology *Topology `json:"topology,omitempty"`

	payload []byte // as it is stored
}

// Options are those of the command that made the plan, without secrets. Paths in the project are
// relative to its directory.
type Options struct {
	Playbooks     []string `json:"playbooks"`
	Inventory     []string `json:"inventory,omitempty"`
	Limit         string   `json:"limit,omitempty"`
	Tags          []string `json:"tags,omitempty"`
	SkipTags      []string `json:"skip_tags,omitempty"`
	StartAt       string   `json:"start_at_task,omitempty"`
	ForceHandlers bool     `json:"force_handlers,omitempty"`
	ModulePath    []string `json:"module_path,omitempty"`
	Unsupported   string   `json:"unsupported,omitempty"`
	User          string   `json:"user,omitempty"`
	Connection    string   `json:"connection,omitempty"`
	Become        bool     `json:"become,omitempty"`
	BecomeMethod  string   `json:"become_method,omitempty"`
	BecomeUser    string   `json:"become_user,omitempty"`
	// ExtraVars are the options -e @FILE. Other extra variables may be secrets, and are given again.
	ExtraVars []string `json:"extra_vars,omitempty"`
}

// Binding allows one thing that a task may do on some hosts.
//
// Items of a loop and repeated runs of a task have no numbers, since these would shift when an
// earlier one is skipped. An item matches a binding of its task by its digests.
type Binding struct {
	// Task is the ID of a task. Without Args it may also be one of Item.Within, and then allows
	// all tasks in there.
	Task   string `json:"task"`
	Class  Class  `json:"class"`
	Module string `json:"module,omitempty"` // the full name; "" if it is known only at apply
	Hosts  string `json:"hosts"`            // places in Report.Hosts, as in "0-3,7"
	// Count is how many items may match on each host. It is 0, for any number, with ClassAtApply.
	Count int `json:"count,omitempty"`
	// Args is the digest of the terms that the plan knows, and Unknown is their Known.Places.
	// Without Args, the task may have any terms.
	Args    string `json:"args,omitempty"`
	Unknown string `json:"unknown,omitempty"`
	// Content is the digest of Item.Content after the action, and Effect that of Item.Effect, where
	// they are known. Effect is compared only before the run, since earlier changes alter a diff.
	Content string `json:"content,omitempty"`
	Effect  string `json:"effect,omitempty"`
	// Versions is set for apt and dnf. With VersionsFixed, Packages has transaction.Format of all
	// that the item may change, and Follows is transaction.Request.Follows.
	Versions Versions `json:"versions,omitempty"`
	Packages string   `json:"packages,omitempty"`
	Follows  bool     `json:"follows,omitempty"`
	// Checksums is transaction.Checksums.Format of Packages, and Platform is PackageTrial.Platform.
	Checksums string `json:"checksums,omitempty"`
	Platform  string `json:"platform,omitempty"`
	// Names are those that a task with only_upgrade lists, separated by spaces. They are set if
	// Packages has all of them, and the task runs once on each host.
	Names string `json:"names,omitempty"`
	// State and Download are the digests of those Findings, and Commit is Findings.Commit.
	State    string `json:"state,omitempty"`
	Download string `json:"download,omitempty"`
	Commit   string `json:"commit,omitempty"`
	// ReadsOnly says that the task is declared to change nothing, and Unverified that the plan has
	// no other evidence for that.
	ReadsOnly  bool `json:"reads_only,omitempty"`
	Unverified bool `json:"unverified,omitempty"`
	// Precaution is Entry.Precaution. Converged adds that check mode found nothing to change.
	Precaution bool `json:"precaution,omitempty"`
	Converged  bool `json:"converged,omitempty"`
	// StandbyFor is the host that is expected to run a task with run_once instead of these hosts.
	StandbyFor string `json:"standby_for,omitempty"`
}

// ByHost returns the bindings by host and task ID. Every host of the plan has a map.
// Tasks without a binding were skipped or changed nothing.
func (p *Plan) ByHost() map[string]map[string][]*Binding {
	hosts := make(map[string]map[string][]*Binding, len(p.Report.Hosts))
	for _, name := range p.Report.Hosts {
		hosts[name] = map[string][]*Binding{}
	}
	for i := range p.Bindings {
		b := &p.Bindings[i]
		for _, n := range record.Numbers(b.Hosts, len(p.Report.Hosts)) {
			tasks := hosts[p.Report.Hosts[n]]
			tasks[b.Task] = append(tasks[b.Task], b)
		}
	}
	return hosts
}
