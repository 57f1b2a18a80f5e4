package runspec

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"unicode/utf8"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/setup/jobs"
)

// Secret prompt values and ad hoc arguments are stored encrypted in the row of their request, so
// they are committed with it. Servers that share a database share the key. A single server has it
// only in memory.

// ArgumentsName is the key of ad hoc arguments among the secrets of a request.
const ArgumentsName = "arguments"

// SplitSecrets returns the options of a requester without their secrets, and the secrets.
func SplitSecrets(o model.Options, j *jobs.Job) (_ model.Options, secrets map[string]string, err error) {
	answers, err := AnswersOf(o, j)
	if err != nil {
		return o, nil, err
	}
	o.Answers, o.Values, o.SecretAnswers, secrets = map[string]string{}, nil, nil, map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(answers)) {
		switch {
		case j.Prompts[name].Type != jobs.Secret:
			o.Answers[name] = answers[name]
		case answers[name] != "":
			o.SecretAnswers = append(o.SecretAnswers, name)
		}
	}
	for name, prompt := range j.Prompts {
		if prompt.DeclaredSecret() || slices.Contains(o.SecretAnswers, name) {
			secrets[name] = answers[name]
		}
	}
	if o.Command == nil {
		return o, secrets, nil
	}
	c := *o.Command
	o.Command, c.Module = &c, cmp.Or(c.Module, "command")
	switch {
	case strings.Contains(c.Args, record.Hidden):
		return o, nil, model.AtField("args", model.Errorf("The arguments contain %s in place of a secret. Enter them again.", record.Hidden))
	case !utf8.ValidString(c.Args): // storing them would change them
		return o, nil, model.AtField("args", model.Errorf("The arguments are not valid UTF-8."))
	case len(c.Args) > maxArguments:
		return o, nil, model.AtField("args", model.Errorf("The arguments are %d bytes long; the maximum is %d.", len(c.Args), maxArguments))
	}
	shown := record.MaskArguments(c.Module, c.Args).Text
	if c.Hidden = shown != c.Args; c.Hidden {
		secrets[ArgumentsName], c.Args = c.Args, shown
	}
	return o, secrets, nil
}

// PublicVariables returns the names of the variables and prompts that a request shows in full.
func PublicVariables(d *model.Definition) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(d.ExtraVars)), func(name string) bool {
		_, secret := d.Secrets[name]
		return secret || d.Prompts[name].Secret || strings.Contains(string(d.Vars[name])+string(d.Prompts[name].Value), record.Hidden)
	})
}
