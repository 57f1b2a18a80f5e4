package ui

import (
	"fmt"
	"net/http"
	"reflect"
	"slices"

	"volant/controller/server/jobs"
	"volant/controller/server/model"
	"volant/controller/server/runindex"
	"volant/controller/server/runspec"
)

// otherPromptValues returns, as NAME=VALUE, the answers of the runs behind findings that differ from
// the job's defaults. The form starts with the defaults, so its run would not be the one shown.
func (p *jobPages) otherPromptValues(r *http.Request, j *jobs.Job, findings []*runindex.Finding) (values []string) {
	seen := map[string]bool{}
	for _, f := range findings {
		if len(j.Prompts) == 0 || seen[f.Run] {
			continue
		}
		seen[f.Run] = true
		if _, s, err := p.History.Summary(r.Context(), f.Run); err == nil {
			if q := p.requestOfRun(r, f.Run, s.Request); q != nil {
				values = append(values, otherAnswers(q.RunSpec, j)...)
			}
		}
	}
	slices.Sort(values)
	return slices.Compact(values)
}

func otherAnswers(s model.RunSpec, j *jobs.Job) (values []string) {
	shown := runspec.PromptValues(s)
	for name, text := range s.Options.Answers {
		prompt, ok := j.Prompts[name]
		if !ok {
			continue
		}
		given, _ := prompt.Value(text) // nil if the prompt does not accept it
		if v, _ := prompt.Value(prompt.DefaultText()); !reflect.DeepEqual(v, given) {
			values = append(values, fmt.Sprintf("%s=%.200q", name, shown[name]))
		}
	}
	return values
}
