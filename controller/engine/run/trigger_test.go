package run

import (
	"strings"
	"testing"

	"volant/controller/report/events"
	"volant/internal/jobenv"
	"volant/internal/py/value"
)

func TestTheServersTriggerOverridesAllVariables(t *testing.T) {
	var shown strings.Builder
	p := &Project{}
	p.Display = events.NewDisplay(&shown, &shown, nil)
	p.Extra = value.DictOf(jobenv.TriggerVariable, "user", "version", "2")
	p.jobVars = value.DictOf(jobenv.TriggerVariable, "remediation")
	dropOwnTrigger(p)
	if !strings.Contains(shown.String(), "volant_run_trigger is ignored") {
		t.Errorf("expected a warning, got %q", shown.String())
	}

	extra := extraWithTrigger(p)
	if extra.Lookup(jobenv.TriggerVariable) != "remediation" || extra.Lookup("version") != "2" {
		t.Errorf("expected the server's trigger among the extra variables, got %s", value.Repr(extra))
	}
	if p.Extra.Has(jobenv.TriggerVariable) {
		t.Error("expected the trigger to stay out of the variables that plans compare")
	}
}
