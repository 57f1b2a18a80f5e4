// Package jobenv defines the environment variables by which a server describes a job to its run.
package jobenv

import (
	"encoding/json"
	"os"
)

const (
	// AnsibleVariables has a JSON object with Ansible variables that describe the request.
	AnsibleVariables = "VOLANT_JOB_VARIABLES"
	// TriggerVariable is the one among them that says what has started the run. Nothing overrides
	// it.
	TriggerVariable = "volant_run_trigger"
	// list has the Variables of the job as JSON.
	list = "VOLANT_JOB_ENV"
)

// Variable is an environment variable that a job sets.
type Variable struct {
	Name   string `json:"name"`
	Secret bool   `json:"secret,omitempty"`
	File   bool   `json:"file,omitempty"` // its value is the path of a file with the content
}

// Encode returns the entry of the environment that Variables reads.
func Encode(variables []Variable) string {
	text, _ := json.Marshal(variables) // strings and booleans
	return list + "=" + string(text)
}

// Variables returns the variables that the job of this process sets.
func Variables() (variables []Variable) {
	if text := os.Getenv(list); text != "" {
		_ = json.Unmarshal([]byte(text), &variables) // only Encode writes it
	}
	return variables
}

// Secrets returns the secrets in the variables and files of this process's job.
func Secrets() (secrets []string) {
	for _, v := range Variables() {
		text := os.Getenv(v.Name)
		if v.Secret && v.File {
			content, _ := os.ReadFile(text) // then no other program of the run can read it either
			text = string(content)
		}
		if v.Secret {
			secrets = append(secrets, text)
		}
	}
	return secrets
}

// SecretVariables is the environment variable that names, one per line, the variables of -e that
// are masked at any length. A server sets it for a run whose requester has chosen a verbosity.
const SecretVariables = "VOLANT_SECRET_VARIABLES"

// UnrecordedVariables is SecretVariables for other runs. Their values are masked in records even if
// they are as short as masking.MinWord.
const UnrecordedVariables = "VOLANT_UNRECORDED_VARIABLES"

// UnansweredSecret is the environment variable that is set if a secret prompt was left empty.
const UnansweredSecret = "VOLANT_UNANSWERED_SECRET"

// PublicVariables is the environment variable that names, one per line, the variables of -e that
// are not masked: the server shows their values itself.
const PublicVariables = "VOLANT_PUBLIC_VARIABLES"

// ConfinedLimit is the environment variable that repeats --limit if the server has added a file of
// hosts to the requested pattern, only to keep concurrent runs apart.
const ConfinedLimit = "VOLANT_CONFINED_LIMIT"

// UndoRecord is the environment variable with the path of the record that volant undo reverses. The
// run may be of another server, so the undo uses its own directory and options in place of the recorded ones.
const UndoRecord = "VOLANT_UNDO_RECORD"

// DepartedHosts is the environment variable with the path of a file that has a line for each host
// that has left or was replaced since the run that volant undo reverses.
const DepartedHosts = "VOLANT_DEPARTED_HOSTS"

// PartOfPlan is the environment variable that is set for a wave or a slice. There, a host that cannot
// be reached fails by itself, and does not make the plan stale for the others.
const PartOfPlan = "VOLANT_PART_OF_PLAN"

// Slice is the environment variable that is set for one of several slices, which run side by side.
const Slice = "VOLANT_SLICE"

// HostsComeAndGo is the environment variable that is set for every run of a job with converge. There, a
// host that the run never reaches is pending and fails nothing, and a plan outlasts changes to the inventory.
const HostsComeAndGo = "VOLANT_HOSTS_COME_AND_GO"

// RequiredHosts is the environment variable that names, one per line, the hosts that an apply under
// HostsComeAndGo must not leave out, because the plan runs a run_once task on them.
const RequiredHosts = "VOLANT_REQUIRED_HOSTS"

// Probe is the environment variable that makes --list-hosts connect to the hosts, and omit the unreachable ones.
const Probe = "VOLANT_PROBE_HOSTS"

// MayHaveNoHosts is the environment variable that is set for an unlimited run of a job with converge.
// Such a run succeeds without hosts, unless a source of its inventory cannot be read.
const MayHaveNoHosts = "VOLANT_MAY_HAVE_NO_HOSTS"

// PlanRecipient is the environment variable with the age recipient to which volant plan encrypts the
// diffs of private files. Without it, a plan has none.
const PlanRecipient = "VOLANT_PLAN_RECIPIENT"

// Rollout is the environment variable with wire.UndoScope.Rollout. It is set for the waves of a rollout with on_failure: undo.
const Rollout = "VOLANT_ROLLOUT"

// CombinedCheckout is the environment variable that is set if the server has put the inventory of
// another commit into the checkout, as for a rollback. That is no uncommitted change.
const CombinedCheckout = "VOLANT_COMBINED_CHECKOUT"

// Server is the environment variable with the URL of the server, for printed commands.
const Server = "VOLANT_JOB_SERVER"

// Watch is the environment variable with the scope under which a run leaves its hosts watching what it
// managed: see wire.WatchKey. WatchAsRoot is set if the run installs the root watcher, and WatchOwnTags
// if its tags are those of the job, so that it leaves out none of the job's tasks.
const (
	Watch        = "VOLANT_WATCH"
	WatchAsRoot  = "VOLANT_WATCH_ROOT"
	WatchOwnTags = "VOLANT_WATCH_OWN_TAGS"
)

// WatchUndone has the hosts, one on each line, on which a check replaces what is watched.
const WatchUndone = "VOLANT_WATCH_UNDONE"

// NoInstall is the environment variable that is set for a check that must leave no program on a
// host without an agent.
const NoInstall = "VOLANT_NO_INSTALL"

// Converge is the environment variable that is set for a convergence run.
// With ConvergeGuard, a run_once task that would change something stops the run.
const (
	Converge      = "VOLANT_CONVERGE"
	ConvergeGuard = "guard"
	// RollbackGuard is ConvergeGuard for a rollback. A plan lists such tasks instead.
	RollbackGuard = "rollback"
	ConvergeAllow = "allow"
)

// With the environment variable MarkSerial, --list-hosts prints the line SerialMark if a play has
// serial.
const (
	MarkSerial = "VOLANT_MARK_SERIAL"
	SerialMark = "serial: true"
)
