package importer

import (
	"slices"
	"strconv"
	"strings"

	"volant/controller/server/setup/jobs"
)

var surveyTypes = map[string]jobs.Kind{
	"text": jobs.Text, "textarea": jobs.Textarea, "password": jobs.Secret, "integer": jobs.Number, "float": jobs.Number,
	"multiplechoice": jobs.Choice, "multiselect": jobs.Multiselect,
}

// survey converts the questions of a job template or workflow.
func (a *awx) survey(j *job, t *object) {
	spec := t.object("related").object("survey_spec")
	if t.flag("survey_enabled") {
		for _, q := range spec.objects("spec") {
			a.question(j, q)
		}
	}
}

// question converts a question of a survey.
func (a *awx) question(j *job, q *object) {
	name, kind := q.text("variable"), q.text("type")
	p := jobs.Prompt{Text: q.text("question_name"), Needed: q.flag("required"), Type: surveyTypes[kind]}
	if about := q.text("question_description"); about != "" {
		p.Text += " (" + about + ")"
	}
	switch p.Type {
	case "":
		j.note("The prompt %s has the unsupported type %s.", name, kind)
		return
	case jobs.Choice, jobs.Multiselect:
		p.Choices = split(strings.Join(q.texts("choices"), "\n"), "\n")
	default:
		p.Min, p.Max = bound(q, "min", p.Type), bound(q, "max", p.Type)
		if why := p.Mistake(); why != "" {
			p.Min, p.Max = nil, nil
			j.note("Prompt %s: %s; min and max were omitted.", name, why)
		}
	}
	if p.Type == jobs.Multiselect {
		var list []any
		for _, s := range split(strings.Join(q.texts("default"), "\n"), "\n") {
			list = append(list, s)
		}
		if list != nil {
			p.Default = list
		}
	} else if text := q.text("default"); text != "" {
		p.Default = text
	}
	// An empty default counts if it is a valid answer, and then overrides the template's variable.
	emptyDefault := q.get("default") == "" && p.Min == nil && slices.Contains([]jobs.Kind{jobs.Text, jobs.Textarea, jobs.Secret}, p.Type)
	if emptyDefault {
		delete(j.vars, name)
	}
	j.ask(name, p)
	switch {
	case p.Needed || j.prompts[name].Default != nil || p.Default != nil || emptyDefault || p.Type == jobs.Number:
	case p.Type == jobs.Choice:
		j.note("The prompt %s was optional, but a choice requires a value or a default.", name)
	default:
		j.note("Without an answer, the variable %s is empty. In AWX it was not set.", name)
	}
}

// bound returns the min or max of a question. A length of 0 is no bound.
func bound(q *object, key string, kind jobs.Kind) *float64 {
	n, err := strconv.ParseFloat(q.text(key), 64)
	if err != nil || n == 0 && kind != jobs.Number {
		return nil
	}
	return &n
}
