package jobenv

// Partial is the environment variable with the PartialKind of a run on hosts that the server has
// chosen. A run_once task that would change something stops it, if its play has other hosts too.
const Partial = "VOLANT_PARTIAL_RUN"

// PartialKind says why a run has only some of its job's hosts.
type PartialKind string

// The kinds. Their values complete the phrase "which each ... would repeat".
const (
	PartialRepair  PartialKind = "repair"
	PartialCatchUp PartialKind = "run of catch_up"
	PartialAlert   PartialKind = "run for an alert"
)

// Advice says how to keep a run_once task from stopping such a run.
func (k PartialKind) Advice() string {
	switch k {
	case PartialRepair:
		return "list one of its tags in remediate.skip_tags"
	case PartialAlert:
		return "add when: not volant_alerts, or replace run_once with when: inventory_hostname == ansible_play_hosts[0] if each such run needs it"
	}
	return "move it into a job without catch_up, or replace run_once with when: inventory_hostname == ansible_play_hosts[0] if each such run needs it"
}

// JobLimit is the environment variable with the limit that all runs of the job have, for a run with
// Partial.
const JobLimit = "VOLANT_JOB_LIMIT"
