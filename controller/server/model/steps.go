package model

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"
)

// StepInputs are what a run gets as a step of another job.
type StepInputs struct {
	Of       []string `json:"of" doc:"The jobs with steps that lead to this one, the requested one first. The run also has their prompts"`
	Schedule string   `json:"schedule,omitempty" doc:"The schedule of the requested job, whose variables the run has"`
	Results
	FailedStep    string `json:"failed_step,omitempty" doc:"For on_failure: the job that failed"`
	FailedRequest int64  `json:"failed_request,omitempty"`
}

// Results are the values of set_stats that steps pass on. They come from hosts.
type Results struct {
	Values map[string]json.RawMessage `json:"results,omitempty" doc:"Results of set_stats, which later steps get as variables"`
	// Withheld has no name that is in Values.
	Withheld map[string]string `json:"withheld,omitempty" doc:"Why other results are not passed on, by name"`
}

// Add replaces results with later ones of the same names.
func (r *Results) Add(later Results) {
	for name, v := range later.Values {
		delete(r.Withheld, name)
		if r.Values == nil {
			r.Values = map[string]json.RawMessage{}
		}
		r.Values[name] = v
	}
	for name, why := range later.Withheld {
		r.Withhold(name, why)
	}
}

// Withhold keeps a result from being passed on.
func (r *Results) Withhold(name, why string) {
	delete(r.Values, name)
	if r.Withheld == nil {
		r.Withheld = map[string]string{}
	}
	r.Withheld[name] = why
}

// List returns pairs of name and text for display, by name. Values are JSON.
func (r Results) List() (list [][2]string) {
	for name, v := range r.Values {
		list = append(list, [2]string{name, string(v)})
	}
	for name, why := range r.Withheld {
		list = append(list, [2]string{name, "not passed on: " + why})
	}
	slices.SortFunc(list, func(a, b [2]string) int { return strings.Compare(a[0], b[0]) })
	return list
}

// Warning names the withheld results, or is "".
func (r Results) Warning() string {
	var parts []string
	for _, name := range slices.Sorted(maps.Keys(r.Withheld)) {
		parts = append(parts, name+" ("+r.Withheld[name]+")")
	}
	if parts == nil {
		return ""
	}
	return "These results of set_stats are not passed on: " + strings.Join(parts, ", ") + "."
}

// ResultsBefore returns the results of the stages before the one at a position.
func (p *Pipeline) ResultsBefore(stage int) (r Results) {
	for _, s := range p.Stages[:stage] {
		r.Add(s.Results)
	}
	return r
}
