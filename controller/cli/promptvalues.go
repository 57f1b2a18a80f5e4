package cli

import (
	"context"
	"maps"
	"slices"
	"strings"
	"unicode/utf8"

	"volant/controller/project/lang/vault"
	"volant/controller/server/setup/jobs"
	"volant/controller/server/web/client"
	"volant/internal/py/value"
)

// SetPrompts turns the variables of -e into the prompt values of l, which the API takes as strings.
func SetPrompts(ctx context.Context, p *Session, c *client.Client, l *client.Launch, extraVars []string) error {
	if err := p.Secrets(ctx, vault.Wanted{}, nil); err != nil {
		return err
	}
	if err := p.Variables(extraVars); err != nil {
		return err
	}
	l.Prompts = map[string]string{}
	typed := map[string]jobs.Kind{} // the type that a prompt needs to restore the value
	for k, v := range p.Extra.All() {
		name := value.Str(k)
		items := []any{v}
		list, isList := v.(*value.List)
		if isList {
			items = list.Items
		}
		var texts []string
		for _, item := range items {
			kind, err := answerKind(name, item)
			if err != nil {
				return err
			}
			texts = append(texts, value.Str(item))
			if kind != jobs.Text {
				typed[name] = kind
			}
		}
		if l.Prompts[name] = strings.Join(texts, ""); name == "_raw_params" || !utf8.ValidString(l.Prompts[name]) {
			return UsageError("with --on, -e takes NAME=VALUE in valid UTF-8")
		}
		if isList {
			l.Prompts[name], typed[name] = jobs.ListAnswer(texts), jobs.Multiselect
		}
	}
	if len(typed) == 0 || l.Job == "" { // the server explains why a run without a job has no rerun
		return nil
	}
	job, err := c.Job(ctx, l.Project, l.Job)
	if err != nil {
		return err
	}
	for _, name := range slices.Sorted(maps.Keys(typed)) {
		switch kind := job.PromptType(name); {
		case jobs.Kind(kind) == typed[name]:
		case typed[name] == jobs.Multiselect:
			return UsageError("-e %s is a list, but the job has no multiselect prompt with that name", name)
		case kind != "":
			return UsageError("-e %s is a %s, but the job's prompt has the type %s; write it as %s=VALUE", name, typed[name], kind, name)
		}
	}
	return nil
}

// answerKind returns the type of prompt that takes a value of -e, or an item of a list.
func answerKind(name string, v any) (jobs.Kind, error) {
	switch v := v.(type) {
	case string:
	case *value.Template:
		if strings.Contains(v.Text, "{{") || strings.Contains(v.Text, "{%") || strings.Contains(v.Text, "{#") {
			return "", UsageError("-e %s: the server does not render templates; to send the text as it is, use -e '{%s: !unsafe \"...\"}'", name, name)
		}
	case bool:
		return jobs.Bool, nil
	case int64, float64:
		return jobs.Number, nil
	default:
		return "", UsageError("-e %s: with --on, a value must be an unencrypted string, a number or a boolean, or a list of these", name)
	}
	return jobs.Text, nil
}
