package sample

import (
	"volant/controller/change/plan"
	"volant/controller/report/record"
)

// Plan returns the Lines of a run that made a plan, and the plan's digest.
func Plan(r plan.Report) (lines []record.Line, digest string) {
	p := &plan.Plan{Report: r, Salt: []byte("sample"), Options: plan.Options{Playbooks: []string{"site.yml"}}}
	return []record.Line{&record.Plan{Data: p.Encode()}}, p.Digest()
}
