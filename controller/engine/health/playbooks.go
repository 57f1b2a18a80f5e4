// Package health has the rules by which a run keeps its hosts in service: the playbooks that
// drain, verify and undrain a host, the turns in which hosts are drained, and the baseline.
// Package strategy runs these steps around each batch of a play.
package health

import (
	"strings"

	"volant/controller/project/usererr"
	"volant/controller/report/record"
)

// Playbooks are the paths of the user's playbooks. Each may be "".
type Playbooks struct {
	Verify, Drain, Undrain string
}

// Path returns the playbook of a step, or "".
func (p Playbooks) Path(step record.HealthStep) string {
	paths := map[record.HealthStep]string{record.StepDrain: p.Drain, record.StepVerify: p.Verify, record.StepUndrain: p.Undrain}
	return paths[step]
}

// Any reports whether there is a playbook.
func (p Playbooks) Any() bool { return p != Playbooks{} }

// Check refuses one of Drain and Undrain without the other.
func (p Playbooks) Check() error {
	switch {
	case p.Drain != "" && p.Undrain == "":
		return &usererr.Error{Kind: usererr.Options, Msg: "--drain requires --undrain, which returns a host to service."}
	case p.Drain == "" && p.Undrain != "":
		return &usererr.Error{Kind: usererr.Options, Msg: "--undrain requires --drain."}
	}
	return nil
}

// StillDrained is the sentence that ends the output of a run that leaves hosts drained. It names no
// option, because the run may be that of a job.
func StillDrained(hosts []string) string {
	if len(hosts) == 1 {
		return hosts[0] + " is still drained. An undo or a later run that has the undrain playbook undrains it if it passes."
	}
	return strings.Join(hosts, ", ") + " are still drained. An undo or a later run that has the undrain playbook undrains those that pass."
}
