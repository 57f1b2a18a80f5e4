package model

import "slices"

// HealthPlaybooks are the playbooks around each change of a job, relative to its project. Each may
// be "".
type HealthPlaybooks struct {
	Verify  string `json:"verify,omitempty" doc:"The playbook that checks the hosts after each change"`
	Drain   string `json:"drain,omitempty" doc:"The playbook that takes a host out of service before it changes"`
	Undrain string `json:"undrain,omitempty" doc:"The playbook that returns a drained host to service"`
}

// HealthPaths returns those that are set.
func (h HealthPlaybooks) HealthPaths() []string {
	return slices.DeleteFunc([]string{h.Verify, h.Drain, h.Undrain}, func(path string) bool { return path == "" })
}

// StageHealth is what the runs of a stage have reported about the health of its hosts. All lists
// of hosts are sorted, and only waves have them.
type StageHealth struct {
	// Health has the latest result of drain, baseline, verify and undrain, in that order.
	Health []GateResult `json:"health,omitempty"`
	// Unhealthy are the hosts that have failed the baseline or verify, and have not passed since.
	Unhealthy []string `json:"unhealthy,omitempty"`
	// Unverified are the hosts that the last attempt has lost during those two steps.
	Unverified []string `json:"unverified,omitempty"`
	// LeftDrained are the hosts that the last attempt has drained, and has not undrained.
	LeftDrained []string `json:"left_drained,omitempty"`
	// Skipped are the hosts of the three lists that a user has left behind.
	Skipped []string `json:"skipped,omitempty"`

	HasBaseline bool `json:"has_baseline,omitempty"` // a record has one, which can be checked again
	Restarted   bool `json:"restarted,omitempty"`    // a service or a host, or it has changed packages
}

// Verdicts returns the results of the steps of a stage's run, followed by those of its gates.
func (s Stage) Verdicts() []GateResult { return slices.Concat(s.Health, s.Gates) }

// Drains reports whether a run takes hosts out of service. Each run drains one host at a time, so
// two such runs of a job must not overlap.
func (s RunSpec) Drains() bool {
	o := s.Options
	isLeftOut := o.Rollback != nil && o.Rollback.NoDrain && o.Undo == nil && !o.Repeats()
	return s.Definition != nil && s.Definition.Drain != "" && !o.Check && !isLeftOut
}
