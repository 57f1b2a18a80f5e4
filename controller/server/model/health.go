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

// Drains reports whether a run takes hosts out of service. Each run drains one host at a time, so
// two such runs of a job must not overlap.
func (s RunSpec) Drains() bool {
	return s.Definition != nil && s.Definition.Drain != "" && !s.Options.Check
}
