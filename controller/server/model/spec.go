package model

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// RunSpec says exactly what a run does. It is never modified; a different run is a new RunSpec.
// It holds the names of secrets, but no secret value.
//
// Its JSON is stored and digested. A new field must be omitted when it is unset, so that stored
// approvals stay valid.
type RunSpec struct {
	Project string  `json:"project"`
	Job     string  `json:"job"`
	Content Content `json:"content"`
	// Definition is nil in a request that 0.2.0 stored, unless it was pending at the upgrade.
	Definition *Definition `json:"definition,omitempty"`
	Rules      Rules       `json:"rules"`
	Options    Options     `json:"options"`
	Requester  Requester   `json:"requester"`
	Reason     string      `json:"reason,omitempty"`
}

// Content identifies the files of a project.
type Content struct {
	Commit    string `json:"commit,omitempty" doc:"The commit of a project in git"`
	Directory string `json:"directory,omitempty" doc:"The digest of a directory project"`
	Branches  string `json:"branches,omitempty" doc:"A line with URL, branch and commit for each role or collection that follows a branch"`
	Path      string `json:"path,omitempty" doc:"The project's directory in its repository"`
	Base      string `json:"base,omitempty" doc:"For a run of another ref: the commit of the configured ref, which defines the job"`
	Lock      string `json:"lock,omitempty" doc:"The digest of the project's volant.lock"`
}

// Definition is the part of a job that determines the command of a run.
type Definition struct {
	Playbooks   []string                   `json:"playbooks,omitempty"`
	Inventories []string                   `json:"inventories,omitempty"`
	Limit       string                     `json:"limit,omitempty"`
	Tags        []string                   `json:"tags,omitempty"`
	SkipTags    []string                   `json:"skip_tags,omitempty"`
	Diff        bool                       `json:"diff,omitempty"`
	Forks       int                        `json:"forks,omitempty"`
	Vars        map[string]json.RawMessage `json:"vars,omitempty"`
	Prompts     map[string]PromptValue     `json:"prompts,omitempty"`
	SSHKey      string                     `json:"ssh_key,omitempty" doc:"The name of a secret"`
	Vault       []string                   `json:"vault,omitempty" doc:"Names of secrets"`
	Secrets     map[string]string          `json:"secrets,omitempty" doc:"Names of secrets, by variable"`
	Env         map[string]EnvVar          `json:"env,omitempty" doc:"Environment variables"`
	// CoreBehavior is empty for the default, so that earlier approvals keep their digest.
	CoreBehavior    string        `json:"core_behavior,omitempty" doc:"The ansible-core version that the run behaves like. Default: 2.19"`
	RevertOnLockout time.Duration `json:"revert_on_lockout,omitempty" doc:"In nanoseconds. It does not apply in check mode"`

	Plan      bool     `json:"plan,omitempty" doc:"A run that changes hosts is held to a plan"`
	Rollout   *Rollout `json:"rollout,omitempty"`
	Steps     []Step   `json:"steps,omitempty"`
	OnFailure string   `json:"on_failure,omitempty" doc:"The job that runs after a step has failed"`
	Slices    int      `json:"slices,omitempty"`
	SliceSize int      `json:"slice_size,omitempty" doc:"The most hosts that a slice has"`

	PlanPrivateDiffs bool `json:"plan_private_diffs,omitempty" doc:"Those who may approve a run see the diffs of private files in its plan"`

	Watch    *Watch    `json:"watch,omitempty"`
	Converge *Converge `json:"converge,omitempty" doc:"Hosts that arrive or return later get the revision too"`

	Updates bool `json:"updates,omitempty" doc:"The run asks its hosts about their updates after its last task"`

	HealthPlaybooks // they do not apply in check mode

	// ExtraVars are Vars and Prompts as the run gets them. They are not stored: in those two, values
	// whose names suggest a secret are masked. Content and Options determine them.
	ExtraVars map[string]any `json:"-"`
}

// EnvVar is an environment variable of a run.
type EnvVar struct {
	Value  string `json:"value,omitempty" doc:"Masked if it looks like a secret"`
	Secret string `json:"secret,omitempty" doc:"The name of the secret that has the value"`
	File   bool   `json:"file,omitempty" doc:"Write the value to a temporary file and set the variable to its path"`
	// Text is Value as the run gets it. Like ExtraVars, it is not stored.
	Text string `json:"-"`
}

// String describes the variable for an approver.
func (v EnvVar) String() string {
	text := strconv.Quote(v.Value)
	if v.Secret != "" {
		text = "the secret " + v.Secret
	}
	if v.File {
		return "a file with " + text
	}
	return text
}

// PromptValue is the value that a prompt has in a run. Without Value and Secret, the variable is undefined.
type PromptValue struct {
	Value    json.RawMessage `json:"value,omitempty"`
	Secret   bool            `json:"secret,omitempty" doc:"The value is not shown"`
	Position int             `json:"position,omitempty" doc:"The position among the job's prompts, starting at 1"`
}

// Rules is the part of a job that determines whether, when and for how long it may run.
type Rules struct {
	CheckOnly        bool          `json:"check_only,omitempty"`
	StrictCheck      bool          `json:"strict_check,omitempty"`
	Approve          string        `json:"approve,omitempty"` // the group that approves runs
	Windows          []Window      `json:"windows,omitempty"`
	AdhocGroups      []string      `json:"adhoc_groups,omitempty"`
	Parallel         bool          `json:"parallel,omitempty"`
	Retry            bool          `json:"retry,omitempty"`
	Timeout          time.Duration `json:"timeout,omitempty"` // in nanoseconds
	StopAboveHosts   int           `json:"stop_above_hosts,omitempty"`
	StopAbovePercent float64       `json:"stop_above_percent,omitempty"`
	Concurrent       bool          `json:"concurrent,omitempty"`
	ApprovalTimeout  time.Duration `json:"approval_timeout,omitempty"` // in nanoseconds. Default: 7 days
}

// InWindow reports whether the job may change hosts at a time.
func (r Rules) InWindow(at time.Time) bool {
	return len(r.Windows) == 0 || slices.ContainsFunc(r.Windows, func(w Window) bool { return w.Open(at) })
}

// Options are the choices of the requester.
type Options struct {
	Limit string `json:"limit,omitempty"`
	// Hosts are exact names within Limit. Nil selects all of them; an empty list is invalid.
	Hosts   []string          `json:"hosts,omitempty"`
	Check   bool              `json:"check,omitempty"`
	Answers map[string]string `json:"answers,omitempty"`
	// SecretAnswers are the secret prompts that were given a value.
	SecretAnswers []string `json:"secret_answers,omitempty"`
	// Schedule is the ID of the schedule whose variables the run has.
	Schedule string `json:"schedule,omitempty"`
	// Force overrides maintenance windows and an earlier pause.
	Force   bool     `json:"anyway,omitempty"`
	Command *Command `json:"command,omitempty"`
	Undo    *Undo    `json:"undo,omitempty"`

	// Only the server sets these.
	PlanFor int64    `json:"plan_for,omitempty"` // the request whose plan this check run makes
	Plan    *PlanRef `json:"plan,omitempty"`
	Parent  *Parent  `json:"parent,omitempty"`

	PlanRequest int64 `json:"plan_request,omitempty"` // the request that makes its plan. Only the server sets it
	PlanOnly    bool  `json:"plan_only,omitempty"`    // the check run makes a plan that no run is held to
	// Only the server sets it, after an upgrade.
	ReplacedPlan string `json:"replaced_plan,omitempty"` // the earlier release whose plan was discarded

	Step *StepInputs `json:"step,omitempty"` // only the server sets it

	Remediation *Remediation    `json:"remediation,omitempty"` // only the server sets it
	Converge    *ConvergenceRun `json:"converge,omitempty"`    // only the server sets it
	Rollback    *Rollback       `json:"rollback,omitempty"`    // only the server sets it
	Alerts      []Alert         `json:"alerts,omitempty"`      // the alerts that caused the run, or the run that it repeats

	Previewed *Previewed `json:"previewed,omitempty"` // only the server sets it
	// SecretsDigest identifies the secret answers and arguments of a user's request. Its key is
	// among the sealed secrets, so it cannot be used to guess them. Only the server sets it.
	SecretsDigest string `json:"secrets_digest,omitempty"`

	// LaterInventory is set in a rollback, and in the runs that repeat or undo it.
	LaterInventory *LaterInventory `json:"later_inventory,omitempty"` // only the server sets it

	// The launch options. The job must allow each one that is set.
	Ref       string   `json:"ref,omitempty"`       // a branch or tag in place of the project's
	Tags      []string `json:"tags,omitempty"`      // run only tasks with one of these tags
	SkipTags  []string `json:"skip_tags,omitempty"` // tags to skip in addition to the job's
	Verbosity int      `json:"verbosity,omitempty"` // the number of -v options
	Inventory string   `json:"inventory,omitempty"` // an inventory in place of the job's

	// Values are answers as JSON values: strings, numbers, booleans, lists or nil. They take
	// precedence over Answers, and become part of them when the run is requested.
	Values map[string]any `json:"-"`
	// Binding names the preview that the request follows. It becomes Previewed.
	Binding Binding `json:"-"`
	// WithholdsSecrets marks the draft of a preview, which has no secret answers and never runs.
	WithholdsSecrets bool `json:"-"`
	// Held are the sorted hosts on which the job is held. They are set when the run starts.
	Held []string `json:"-"`
	// ListVariables makes a listing of hosts also report the inventory, with these variables.
	ListVariables []string `json:"-"`

	StrictCheck bool `json:"strict_check,omitempty"` // a token with the scope plan requested it, so strict_check applies
}

// Limited reports whether the run covers only some of the job's hosts.
func (o Options) Limited() bool { return o.Limit != "" || len(o.Hosts) > 0 }

// Where describes the selected hosts, or the ad hoc command, in a few words. It is "" for all
// hosts of a job.
func (o Options) Where() string {
	const shown = 4
	var parts []string
	if o.Command != nil {
		parts = append(parts, o.Command.String())
	}
	if n := len(o.Hosts); n > shown {
		parts = append(parts, fmt.Sprintf("%s and %d other hosts", strings.Join(o.Hosts[:shown-1], ", "), n-shown+1))
	} else if n > 0 {
		parts = append(parts, strings.Join(o.Hosts, ", "))
	}
	if o.Limit != "" {
		parts = append(parts, quotePattern(o.Limit))
	}
	return strings.Join(parts, ", within ")
}

// Command is an ad hoc command, as `volant adhoc` runs it.
type Command struct {
	Pattern    string `json:"pattern"`               // hosts or groups
	Module     string `json:"module,omitempty"`      // default: command
	Args       string `json:"args,omitempty"`        // as k=v or JSON. They are not templates
	Become     bool   `json:"become,omitempty"`      // run as another user of the host
	BecomeUser string `json:"become_user,omitempty"` // default: root
	Diff       bool   `json:"diff,omitempty"`        // show differences
	Forks      int    `json:"forks,omitempty"`       // the number of hosts to run on in parallel
	Timeout    int    `json:"timeout,omitempty"`     // the task timeout in seconds
	OneLine    bool   `json:"one_line,omitempty"`    // show a line for each host
	// Hidden reports that secrets in Args are masked. The real arguments are in Request.Sealed.
	Hidden bool `json:"hidden,omitempty"`
}

// String returns the command as a user would type it.
func (c *Command) String() string {
	text := quotePattern(c.Pattern) + " -m " + c.Module
	if c.Args != "" {
		text += " -a " + Quote(c.Args)
	}
	if c.Become {
		text += " -b"
	}
	if c.BecomeUser != "" {
		text += " --become-user " + c.BecomeUser
	}
	if c.Diff {
		text += " --diff"
	}
	if c.Forks > 0 {
		text += fmt.Sprint(" --forks ", c.Forks)
	}
	if c.Timeout > 0 {
		text += fmt.Sprint(" --task-timeout ", c.Timeout)
	}
	return text
}

// RequesterKind distinguishes users from the server's own triggers, whatever their names.
type RequesterKind string

// The kinds of requesters.
const (
	ByUser     RequesterKind = "user"
	BySchedule RequesterKind = "schedule"
	ByPush     RequesterKind = "push"
	// ByWatch requests the check that follows a hint.
	ByWatch       RequesterKind = "watch"
	ByRemediation RequesterKind = "remediation"
	ByAlert       RequesterKind = "alert"
	ByConverge    RequesterKind = "convergence"
)

// IsTrigger reports whether the kind is one of the server's own triggers.
func (k RequesterKind) IsTrigger() bool {
	return slices.Contains([]RequesterKind{BySchedule, ByPush, ByWatch, ByRemediation, ByAlert, ByConverge}, k)
}

// Noun names a trigger after the word "by".
func (k RequesterKind) Noun() string {
	switch k {
	case ByAlert:
		return "an alert"
	case ByConverge:
		return string(k)
	}
	return "a " + string(k)
}

// Requester is who or what requested a run. The name of a trigger is its kind.
type Requester struct {
	Kind RequesterKind `json:"kind" enum:"user,schedule,push,watch,remediation,alert,convergence"`
	Name string        `json:"name"`
	// Sender is set for ByAlert.
	Sender string `json:"sender,omitempty" doc:"The user whose token sent the alert, who cannot approve the run"`
}

// Trigger returns the requester for one of the server's own triggers.
func Trigger(kind RequesterKind) Requester { return Requester{Kind: kind, Name: string(kind)} }

// Is reports whether the requester is the user with this name, or acts with that user's token.
func (r Requester) Is(user string) bool {
	return r.Kind == ByUser && r.Name == user || r.Sender != "" && r.Sender == user
}

// FullName returns PROJECT/JOB.
func (s RunSpec) FullName() string { return s.Project + "/" + s.Job }

// Encode returns the canonical JSON of the spec.
func (s RunSpec) Encode() string {
	text, err := json.Marshal(s)
	if err != nil {
		panic(err) // every raw message is the output of json.Marshal or was parsed
	}
	return string(text)
}

// Digest identifies the spec. An approval is valid for one digest.
func (s RunSpec) Digest() string {
	sum := sha256.Sum256([]byte(s.Encode()))
	return hex.EncodeToString(sum[:])
}
