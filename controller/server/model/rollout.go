package model

import "time"

// Rollout is how a job reaches its hosts in waves. It is part of a Definition.
type Rollout struct {
	Waves []WaveSize `json:"waves"`
	// MaxCanaries bounds the wave of canaries.
	MaxCanaries int `json:"max_canaries,omitempty"`
	// By names the failure domain of a host: a variable of the inventory, or a group whose children are the domains.
	By string `json:"by,omitempty"`
	// MaxPerDomain is how many hosts of each domain a wave may have. Zero: a wave stays within one domain.
	MaxPerDomain int           `json:"max_per_domain,omitempty"`
	Bake         time.Duration `json:"bake,omitempty" doc:"In nanoseconds"`
	// MaxFailures is how many hosts may fail in all waves together.
	MaxFailures Amount `json:"max_failures,omitzero"`
	Gates       []Gate `json:"gates,omitempty"`
	// Undo says that a failure undoes the waves so far. Without it and Rollback, it halts the
	// rollout.
	Undo bool `json:"undo,omitempty"`
	// Rollback says that a failure applies the released revision to the hosts of the waves so far.
	Rollback bool `json:"rollback,omitempty"`
	// UndoHandlers says that an undo of the waves repeats the handlers that are commands.
	UndoHandlers bool `json:"undo_handlers,omitempty"`
	// UndoOverride says that the undo after a failure goes ahead on the hosts that a cause would
	// leave alone.
	UndoOverride bool `json:"undo_override,omitempty"`
}

// OnFailure returns the value of the key on_failure.
func (r *Rollout) OnFailure() string {
	switch {
	case r.Undo:
		return "undo"
	case r.Rollback:
		return "rollback"
	}
	return "halt"
}

// Patterns returns the host patterns of the waves.
func (r *Rollout) Patterns() (patterns []string) {
	for _, w := range r.Waves {
		if w.Pattern != "" {
			patterns = append(patterns, w.Pattern)
		}
	}
	return patterns
}

// Amount is a number or a percentage of hosts.
type Amount struct {
	Hosts   int     `json:"hosts,omitempty"`
	Percent float64 `json:"percent,omitempty"`
}

// WaveSize is an entry of Rollout.Waves: the canaries, the hosts of a pattern, a manual gate, or
// the share of the changing hosts that the rollout has reached after it.
type WaveSize struct {
	Amount
	Canary  bool   `json:"canary,omitempty"`
	Pattern string `json:"pattern,omitempty" doc:"The hosts of the wave, or with canary those that may be canaries"`
	Approve string `json:"approve,omitempty" doc:"The team that approves the next wave"`
}

// Gate is a Prometheus query whose value must be within bounds for every host of a wave.
type Gate struct {
	Name       string   `json:"name"`
	Prometheus string   `json:"prometheus,omitempty" doc:"Its name in server.yml. Default: the only one"`
	Query      string   `json:"query"`
	HostLabel  string   `json:"host_label"`
	Min        *float64 `json:"min,omitempty"`
	Max        *float64 `json:"max,omitempty"`
}

// Verdict is the result of a gate.
type Verdict string

// The verdicts. The values are stored and are part of the API.
const (
	GatePassed       Verdict = "passed"
	GateFailed       Verdict = "failed"
	GateInconclusive Verdict = "inconclusive"
	GateWaiting      Verdict = "waiting"   // its query would still read samples from before the wave
	GateUnchecked    Verdict = "unchecked" // it had no host to check, so it is no evidence
)

// GateResult is one evaluation of a gate.
type GateResult struct {
	Gate
	Time    time.Time `json:"time"`
	Verdict Verdict   `json:"verdict" enum:"passed,failed,inconclusive,waiting,unchecked"`
	Until   time.Time `json:"until,omitzero" doc:"When a waiting gate can be evaluated"`
	Message string    `json:"message,omitempty"`
	// Values has the worst value of a bounded number of hosts, those out of bounds first.
	Values []HostValue `json:"values,omitempty"`
	// Missing are a bounded number of the hosts that have no usable series.
	Missing []string `json:"missing,omitempty"`
	// Chart covers the wave from shortly before its start.
	Chart []ChartPoint `json:"chart,omitempty"`
}

// HostValue is the value of a gate's query for a host. It is finite.
type HostValue struct {
	Host  string  `json:"host"`
	Value float64 `json:"value"`
}

// ChartPoint has the worst value among the hosts of a wave, and the median of the other hosts.
type ChartPoint struct {
	Time   time.Time `json:"time"`
	Wave   *float64  `json:"wave,omitempty"`
	Others *float64  `json:"others,omitempty"`
}

// Step is an entry of a job's steps: another job of the project, or an approval.
type Step struct {
	Job     string `json:"job,omitempty"`
	Approve string `json:"approve,omitempty" doc:"The team that approves the next step"`
}

// PlanRef names the plan that a run is held to.
type PlanRef struct {
	Run    string `json:"run"` // the check run whose record has the plan
	Digest string `json:"digest"`
}
