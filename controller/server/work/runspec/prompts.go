package runspec

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/setup/jobs"
)

// AnswersOf returns the answers of a requester as normalized text, including the secret ones.
func AnswersOf(o model.Options, j *jobs.Job) (map[string]string, error) {
	given, answers := map[string]any{}, map[string]string{}
	for name, text := range o.Answers {
		given[name] = text
	}
	maps.Copy(given, o.Values)
	for _, name := range slices.Sorted(maps.Keys(given)) {
		prompt, ok := j.Prompts[name]
		if !ok {
			return nil, unknownPrompt(name, j)
		}
		var err error
		text, isText := given[name].(string)
		if !isText {
			text, err = prompt.Answer(given[name])
		}
		takesDefault := text == "" && prompt.Default != nil            // a form cannot show that of a secret
		if err == nil && prompt.Type == jobs.Secret && !takesDefault { // buildSpec does not see it
			_, err = prompt.Value(text)
		}
		if err != nil {
			return nil, promptError(name, prompt, err)
		}
		answers[name] = prompt.Normalize(text)
	}
	return answers, nil
}

// promptError names a prompt by its label, which a form shows, and by its variable, which -e takes.
func promptError(name string, prompt jobs.Prompt, why any) error {
	subject := name
	if prompt.Text != "" {
		subject = prompt.Text + " (" + name + ")"
	}
	return model.AtField("prompt."+name, model.Errorf("%s: %s.", subject, why))
}

// AddPrompts adds the values of a job's prompts to its definition.
func AddPrompts(d *model.Definition, o model.Options, j *jobs.Job) error {
	maySkipSecrets := o.Undo != nil || o.WithholdsSecrets // an undo may do without the answers
	for i, name := range j.PromptNames() {
		prompt := j.Prompts[name]
		answered := slices.Contains(o.SecretAnswers, name)
		if prompt.DeclaredSecret() {
			if prompt.Needed && !maySkipSecrets && !answered {
				return promptError(name, prompt, "a value is required")
			}
			d.Prompts[name] = model.PromptValue{Secret: true, Position: i + 1}
			continue
		}
		if prompt.Type == jobs.Secret && answered {
			// A revision includes the value, so it is the same as with a default or a stored
			// answer.
			d.Prompts[name] = model.PromptValue{Secret: true, Value: json.RawMessage(strconv.Quote(record.Hidden)), Position: i + 1}
			continue
		}
		if prompt.Type == jobs.Secret && maySkipSecrets {
			prompt.Needed = false
		}
		text, given := o.Answers[name]
		if !given {
			text = prompt.DefaultText()
		}
		v, variable := prompt.Default, prompt.Default
		if v == nil || text != prompt.DefaultText() || prompt.Type == jobs.Multiselect || prompt.Type == jobs.Bool { // the default no is read as a string
			var err error
			if v, err = prompt.Value(text); err != nil {
				return promptError(name, prompt, err)
			}
			variable = v
			if len(prompt.Choices) == 0 { // the project wrote the choices
				variable = Literal(v)
			}
		}
		if v == nil {
			d.Prompts[name] = model.PromptValue{Position: i + 1}
			continue
		}
		shown, err := json.Marshal(Masked(name, v))
		if err != nil {
			return promptError(name, prompt, err)
		}
		d.ExtraVars[name], d.Prompts[name] = variable, model.PromptValue{Value: shown, Position: i + 1}
	}
	return nil
}

// PromptValues returns the prompt values of a run for display, including defaults. Secrets are masked.
func PromptValues(s model.RunSpec) map[string]string {
	out := map[string]string{}
	for name, text := range s.Options.Answers {
		out[name] = fmt.Sprint(Masked(name, text))
	}
	if s.Definition == nil {
		return out
	}
	for name, p := range s.Definition.Prompts {
		text := string(p.Value)
		var list []string
		switch {
		case p.Secret:
			text = record.Hidden
		case strings.HasPrefix(text, `"`):
			_ = json.Unmarshal(p.Value, &text) // it was parsed before
		case json.Unmarshal(p.Value, &list) == nil:
			text = jobs.ListAnswer(list)
		}
		out[name] = text
	}
	return out
}

// PromptList returns PromptValues as pairs of name and value, in file order.
func PromptList(s model.RunSpec) (list [][2]string) {
	values, prompts := PromptValues(s), cmp.Or(s.Definition, &model.Definition{}).Prompts
	for _, name := range slices.Sorted(maps.Keys(values)) {
		list = append(list, [2]string{name, values[name]})
	}
	slices.SortStableFunc(list, func(a, b [2]string) int { return prompts[a[0]].Position - prompts[b[0]].Position })
	return list
}

func unknownPrompt(name string, j *jobs.Job) error {
	if len(j.Prompts) == 0 {
		return model.Errorf("Unknown prompt %.100s. A request can set only the variables that the job lists under prompts, and this job has none.", name)
	}
	return model.Errorf("Unknown prompt %.100s. The job's prompts are: %s.", name, strings.Join(slices.Sorted(maps.Keys(j.Prompts)), ", "))
}
