package ui

import (
	"fmt"
	"strconv"
	"strings"

	"volant/controller/server/model"
)

// addPipelineRows describes the plan, rollout, steps and slices of a definition. add omits empty values.
func addPipelineRows(d *model.Definition, add func(label string, values ...string)) {
	number := func(n int) string { return amountText(model.Amount{Hosts: n}) }
	var steps, waves []string
	for _, s := range d.Steps {
		steps = append(steps, s.Job)
		if s.Approve != "" {
			steps[len(steps)-1] = "approval by " + s.Approve
		}
	}
	add("Steps", steps...)
	add("Step on failure", d.OnFailure)
	add("Slices", number(d.Slices))
	if d.Plan {
		add("Held to a plan", "yes")
	}
	r := d.Rollout
	if r == nil {
		return
	}
	for _, w := range r.Waves {
		switch {
		case w.Canary:
			waves = append(waves, "canary")
		case w.Approve != "":
			waves = append(waves, "approval by "+w.Approve)
		default:
			waves = append(waves, amountText(w.Amount))
		}
	}
	add("Waves", waves...)
	add("Maximum canaries", number(r.MaxCanaries))
	add("Failure domain", r.By)
	add("Maximum hosts per domain", number(r.MaxPerDomain))
	if r.Bake > 0 {
		add("Bake time", r.Bake.String())
	}
	add("Failure budget", amountText(r.MaxFailures))
	for _, g := range r.Gates {
		parts := []string{strings.TrimSpace(g.Query)}
		if g.Min != nil {
			parts = append(parts, fmt.Sprint("min ", *g.Min))
		}
		if g.Max != nil {
			parts = append(parts, fmt.Sprint("max ", *g.Max))
		}
		parts = append(parts, "host label "+g.HostLabel)
		if g.Prometheus != "" {
			parts = append(parts, "Prometheus "+g.Prometheus)
		}
		add("Gate "+g.Name, parts...)
	}
	add("On failure", r.OnFailure())
	add("An undo repeats command handlers", map[bool]string{false: "no", true: "yes"}[r.UndoHandlers])
}

// amountText returns "" for the zero amount.
func amountText(a model.Amount) string {
	switch {
	case a.Percent > 0:
		return fmt.Sprint(a.Percent, "%")
	case a.Hosts > 0:
		return strconv.Itoa(a.Hosts)
	}
	return ""
}
