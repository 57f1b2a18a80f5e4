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

	shown *StepInputs // see ShowOnly
}

// ShowOnly makes Shown leave out the jobs that are not visible, and their results.
func (in *StepInputs) ShowOnly(visible func(job string) bool) {
	shown := &StepInputs{Results: in.Only(visible)}
	shown.Of = slices.DeleteFunc(slices.Clone(in.Of), func(job string) bool { return !visible(job) })
	if len(in.Of) > 0 && visible(in.Of[0]) {
		shown.Schedule = in.Schedule
	}
	if visible(in.FailedStep) {
		shown.FailedStep, shown.FailedRequest = in.FailedStep, in.FailedRequest
	}
	in.shown = shown
}

// Shown returns what the user for whom the request was read may view. in may be nil.
func (in *StepInputs) Shown() *StepInputs {
	if in == nil || in.shown == nil {
		return in
	}
	return in.shown
}

// Results are the values of set_stats that steps pass on. They come from hosts.
type Results struct {
	Values map[string]json.RawMessage `json:"results,omitempty" doc:"Results of set_stats, which later steps get as variables"`
	// Withheld has no name that is in Values.
	Withheld map[string]string `json:"withheld,omitempty" doc:"Why other results are not passed on, by name"`
	// SetBy lacks the results that 0.5.0 has stored.
	SetBy map[string]string `json:"set_by,omitempty" doc:"The job that has set each result, by name"`
}

// Names returns the sorted names of the results, including the withheld ones.
func (r Results) Names() []string {
	names := slices.AppendSeq(slices.Collect(maps.Keys(r.Values)), maps.Keys(r.Withheld))
	slices.Sort(names)
	return names
}

// Attribute records the job that has set a result. The empty name stands for an unknown job.
func (r *Results) Attribute(name, job string) {
	if job == "" {
		delete(r.SetBy, name)
		return
	}
	if r.SetBy == nil {
		r.SetBy = map[string]string{}
	}
	r.SetBy[name] = job
}

// Only returns the results of the jobs that are visible. An unknown job has the empty name.
func (r Results) Only(visible func(job string) bool) Results {
	var out Results
	out.Add(r)
	for _, name := range r.Names() {
		if !visible(r.SetBy[name]) {
			delete(out.Values, name)
			delete(out.Withheld, name)
			delete(out.SetBy, name)
		}
	}
	return out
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
	for _, name := range later.Names() {
		r.Attribute(name, later.SetBy[name])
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
