package executor

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode/utf8"

	"volant/controller/record"
	"volant/controller/server/jobs"
	"volant/controller/server/model"
	"volant/controller/server/store"
)

// Secret prompt values and ad hoc arguments are stored encrypted in the row of their request, so
// they are committed with it. Servers that share a database share the key. A single server has it
// only in memory.

// argumentsName is the key of ad hoc arguments among the secrets of a request.
const argumentsName = "arguments"

// splitSecrets returns the options of a requester without their secrets, and the secrets.
func splitSecrets(o model.Options, j *jobs.Job) (_ model.Options, secrets map[string]string, err error) {
	answers, err := answersOf(o, j)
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
		if prompt.Type == jobs.Secret {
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
		return o, nil, userError("The arguments contain %s in place of a secret. Enter them again.", record.Hidden)
	case !utf8.ValidString(c.Args): // storing them would change them
		return o, nil, userError("The arguments are not valid UTF-8.")
	case len(c.Args) > maxArguments:
		return o, nil, userError("The arguments are %d bytes long; the maximum is %d.", len(c.Args), maxArguments)
	}
	shown := record.MaskArguments(c.Module, c.Args).Text
	if c.Hidden = shown != c.Args; c.Hidden {
		secrets[argumentsName], c.Args = c.Args, shown
	}
	return o, secrets, nil
}

func (e *Executor) seal(s model.RunSpec, secrets map[string]string) (string, error) {
	if len(secrets) == 0 {
		return "", nil
	}
	return e.sealer.Seal(sealLabel(s, store.LegacyOptions(s)), secrets)
}

// unseal returns the secrets of a request, or nil if this server does not have the key.
func (e *Executor) unseal(q *model.Request) (secrets map[string]string) {
	for _, o := range []model.Options{store.LegacyOptions(q.RunSpec), q.Options} { // the second if a5dd2967 sealed them
		if q.Sealed != "" && e.sealer.Open(sealLabel(q.RunSpec, o), q.Sealed, &secrets) == nil {
			return secrets
		}
	}
	return nil
}

// sealLabel keeps sealed secrets from being moved to another job or to other hosts.
func sealLabel(s model.RunSpec, o model.Options) string {
	c := cmp.Or(o.Command, &model.Command{})
	return fmt.Sprintf("answers %q %q", []string{s.Project, s.Job, o.Limit, c.Pattern, c.Module}, o.Hosts)
}

// publicVariables returns the names of the variables and prompts that a request shows in full.
func publicVariables(d *model.Definition) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(d.ExtraVars)), func(name string) bool {
		_, secret := d.Secrets[name]
		return secret || d.Prompts[name].Secret || strings.Contains(string(d.Vars[name])+string(d.Prompts[name].Value), record.Hidden)
	})
}
