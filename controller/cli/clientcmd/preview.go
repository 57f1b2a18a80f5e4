package clientcmd

import (
	"volant/controller/server/model"
	"volant/internal/plural"
)

// preview is what a check of the same run has found. The zero value stands for no preview.
type preview struct {
	Shown, Message string
	Content        model.Content
	Prediction     *struct {
		Check            run
		Results, Skipped []predictedResult
		Unfinished       []string `json:"unfinished_hosts"`
	}
}

type predictedResult struct {
	Task, Outcome string
	Hosts         []string
}

// addTo adds the prediction, or why there is none.
func (p *preview) addTo(d *details) {
	const maxResults = 20

	found := p.Prediction
	if found == nil {
		d.add("Preview", p.Message)
		return
	}
	summary := plural.Count(len(found.Results), "task") + " would change or fail"
	if len(found.Results) == 0 {
		summary = "no changes in the tasks that it could evaluate"
	}
	d.add("Preview", "check "+found.Check.ID, summary)
	for _, r := range found.Results[:min(len(found.Results), maxResults)] {
		heading := "Would fail"
		if r.Outcome == "changed" {
			heading = "Would change"
		}
		d.add(heading, r.Task+" on "+someHosts(r.Hosts))
	}
	if len(found.Skipped) > 0 {
		d.add("Not evaluated", plural.Count(len(found.Skipped), "task")+", which the run executes")
	}
	if len(found.Unfinished) > 0 {
		d.add("Not finished", someHosts(found.Unfinished))
	}
}
