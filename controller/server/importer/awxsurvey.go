package importer

import (
	"strconv"
	"strings"

	"volant/controller/server/jobs"
)

var surveyTypes = map[string]jobs.Kind{
	"text": jobs.Text, "textarea": jobs.Textarea, "password": jobs.Secret, "integer": jobs.Number, "float": jobs.Number,
	"multiplechoice": jobs.Choice, "multiselect": jobs.Multiselect,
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
		p.Choices = lines(strings.Join(q.texts("choices"), "\n"))
	default:
		p.Min, p.Max = bound(q, "min", p.Type), bound(q, "max", p.Type)
		if why := p.Mistake(); why != "" {
			p.Min, p.Max = nil, nil
			j.note("Prompt %s: %s; min and max were omitted.", name, why)
		}
	}
	if p.Type == jobs.Multiselect {
		var list []any
		for _, s := range lines(strings.Join(q.texts("default"), "\n")) {
			list = append(list, s)
		}
		if list != nil {
			p.Default = list
		}
	} else if text := q.text("default"); text != "" {
		p.Default = text
	}
	if j.ask(name, p); p.Type == jobs.Choice && !p.Needed && j.prompts[name].Default == nil {
		j.note("The prompt %s was optional, but a choice requires a value or a default.", name)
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

func lines(text string) []string {
	var out []string
	for part := range strings.SplitSeq(text, "\n") {
		if part = strings.TrimSpace(part); part != "" {
			out = append(out, part)
		}
	}
	return out
}
