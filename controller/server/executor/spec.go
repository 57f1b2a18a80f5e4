package executor

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"volant/controller/record"
	"volant/controller/server/jobs"
	"volant/controller/server/model"
	"volant/controller/server/projects"
	"volant/controller/server/yamlfile"
)

const (
	maxPattern = 50_000 // bytes; an argument may have 128 KiB, and quoting makes it longer
	maxHosts   = 100_000
	maxReason  = 1000 // characters
)

// buildSpec completes a spec that has a requester, a reason and options with the job as a project
// defines it. Every spec comes from here: when a run is requested, and again before it starts, so
// that nothing in the database can choose the code that runs.
func (e *Executor) buildSpec(s model.RunSpec, p *projects.Project, j *jobs.Job, content model.Content) (model.RunSpec, error) {
	j, scheduleErr := withSchedule(&s, j)
	if scheduleErr == nil {
		j, scheduleErr = asStep(j, p, s.Options.Step)
	}
	if scheduleErr != nil {
		return s, scheduleErr
	}
	s.Content, s.Rules = content, RulesOf(j)
	s.Options.Check = s.Options.Check || j.Check && s.Options.Undo == nil // an undo is refused instead
	if err := validate(s, j); err != nil {
		return s, err
	}
	s.Options = normalizeLaunch(s.Options, j)
	d, err := DefinitionOf(j)
	if err != nil {
		return s, err
	}
	if d.CoreBehavior, err = e.Projects.CoreBehavior(p); err != nil {
		return s, userError("The project cannot run: %s.", err)
	}
	if err := addPrompts(d, s.Options, j); err != nil {
		return s, err
	}
	addAlerts(d, s.Options.Alerts, j)
	s.Options.Step = addInputs(d, s.Options.Step)
	if s.Definition = d; s.Options.Undo != nil {
		return e.asUndo(s)
	}
	if s.Options.Remediation != nil {
		return e.asRemediation(s)
	}
	return s, nil
}

// DefinitionOf returns the part of a definition that depends only on the job.
func DefinitionOf(j *jobs.Job) (d *model.Definition, err error) {
	d = &model.Definition{
		Playbooks: values(j.Playbook), Inventories: values(j.Inventory), Limit: j.Limit, Tags: j.Tags, SkipTags: j.SkipTags, Diff: j.Diff, Forks: j.Forks,
		SSHKey: j.SSHKey, Vault: j.Vault, Secrets: j.Secrets, Env: EnvOf(j), RevertOnLockout: time.Duration(j.RevertOnLockout),
		Vars: map[string]json.RawMessage{}, Prompts: map[string]model.PromptValue{}, ExtraVars: map[string]any{},
		Plan: j.Plan, Rollout: j.Rollout.Model(), OnFailure: j.OnFailure.Value, Slices: j.Slices, Watch: j.Watch.Model(),
		PlanPrivateDiffs: j.PlanPrivateDiffs,
	}
	for _, step := range j.Steps {
		d.Steps = append(d.Steps, model.Step(step.Value))
	}
	for name, v := range j.Vars {
		if d.Vars[name], err = json.Marshal(masked(name, v)); err != nil {
			return nil, err
		}
		d.ExtraVars[name] = v
	}
	return d, nil
}

// RulesOf returns the rules of a job.
func RulesOf(j *jobs.Job) model.Rules {
	r := model.Rules{
		CheckOnly: j.Check, StrictCheck: j.StrictCheck, Approve: j.Approve, Windows: values(j.Windows), Parallel: j.Parallel, Retry: j.Retry,
		Timeout: time.Duration(j.Timeout), StopAboveHosts: j.StopAbove.Hosts, StopAbovePercent: j.StopAbove.Percent,
		Concurrent: j.Concurrent, ApprovalTimeout: time.Duration(j.ApprovalTimeout),
	}
	if j.Adhoc != nil {
		r.AdhocGroups = j.Adhoc.Groups
	}
	return r
}

func values[T any](list []yamlfile.At[T]) (out []T) {
	for _, at := range list {
		out = append(out, at.Value)
	}
	return out
}

// literal keeps a string from being evaluated as a template. Templates run programs on the server,
// so only the project may write them.
func literal(v any) any {
	if text, ok := v.(string); ok {
		return map[string]string{"__ansible_unsafe": text}
	}
	return v
}

// Masked returns a variable of a job as users may see it.
func Masked(name string, v any) any { return masked(name, v) }

// masked returns a value without the parts whose names suggest a secret.
func masked(name string, v any) any {
	if _, flag := v.(bool); !flag && record.SecretName(name) {
		return record.Hidden
	}
	switch v := v.(type) {
	case map[string]any:
		out := make(map[string]any, len(v))
		for key, item := range v {
			out[key] = masked(key, item)
		}
		return out
	case []any:
		out := make([]any, len(v))
		for i, item := range v {
			out[i] = masked("", item)
		}
		return out
	}
	return v
}

// validate rejects options that a run cannot be given, or that select more than they seem to.
func validate(s model.RunSpec, j *jobs.Job) error {
	o := s.Options
	pattern, texts := o.Limit, slices.AppendSeq(slices.Clone(o.Hosts), maps.Values(o.Answers))
	if o.Command != nil {
		pattern, texts = pattern+o.Command.Pattern, append(texts, o.Command.Args)
	}
	switch {
	case (j.Adhoc != nil) != o.Adhoc():
		return userError("A command is required for the job %s, and is not allowed for other jobs.", jobs.AdhocName)
	case o.PlanOnly && len(j.Steps) > 0:
		return userError("A job with steps has no plan. Plan the job of a step.")
	case len(pattern) > maxPattern:
		return userError("The host pattern has %d characters; the maximum is %d. List the hosts, or name groups.", len(pattern), maxPattern)
	case strings.Contains(pattern, "\x00") || !utf8.ValidString(pattern):
		return userError("The host pattern is not valid text.")
	case !utf8.ValidString(strings.Join(texts, " ")): // it could not be stored as it is
		return userError("Hosts, prompt values and arguments must be valid UTF-8.")
	case o.Hosts != nil && len(o.Hosts) == 0:
		return userError("The list of hosts is empty. To run on all hosts of the job, leave it out.")
	case len(o.Hosts) > maxHosts:
		return userError("The list has %d hosts; the maximum is %d. Name groups in the limit.", len(o.Hosts), maxHosts)
	case o.Force && s.Reason == "":
		return userError("Enter a reason for running outside the maintenance windows. It is recorded in the audit log.")
	}
	for _, h := range o.Hosts {
		if strings.TrimSpace(h) != h || h == "" || strings.ContainsAny(h, "\r\n\x00") { // it would be another host, or several
			return userError("The host %.100q cannot be selected by its name.", h)
		}
	}
	if err := validateLaunch(o, j); err != nil {
		return err
	}
	_, err := within(j.Limit, o.Limit)
	if err == nil && o.Command != nil {
		err = validateCommand(o.Command, j.Adhoc)
	}
	return err
}

// cleanReason trims a reason. One without a visible character becomes "".
func cleanReason(reason string) (string, error) {
	if utf8.RuneCountInString(reason) > maxReason {
		return "", userError("The reason has more than %d characters.", maxReason)
	}
	return strings.TrimFunc(strings.ToValidUTF8(reason, "?"), func(r rune) bool { return unicode.IsSpace(r) || !unicode.IsGraphic(r) }), nil
}
