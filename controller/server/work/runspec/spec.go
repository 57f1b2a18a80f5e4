// Package runspec derives the parts of a model.RunSpec from a job and from the options of a
// requester, and validates them. It does no I/O.
//
// Templates can run programs on the server, so only the project may write them: [Literal] keeps
// other text from being evaluated. Hosts influence the results of set_stats, so a step passes on
// each result as data, whole or not at all.
//
// Package jobs defines the input, requests assembles the spec, and executor turns it into a
// command.
package runspec

import (
	"encoding/json"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"volant/controller/project/yamlfile"
	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/setup/jobs"
)

const (
	maxPattern = 50_000 // bytes; an argument may have 128 KiB, and quoting makes it longer
	// MaxHosts bounds the hosts that a request names.
	MaxHosts = 100_000
	// MaxReason bounds the reason of a request.
	MaxReason = 1000 // characters
)

// DefinitionOf returns the part of a definition that depends only on the job.
func DefinitionOf(j *jobs.Job) (d *model.Definition, err error) {
	d = &model.Definition{
		Playbooks: Values(j.Playbook), Inventories: Values(j.Inventory), Limit: j.Limit, Tags: j.Tags, SkipTags: j.SkipTags, Diff: j.Diff, Forks: j.Forks,
		SSHKey: j.SSHKey, Vault: j.Vault, Secrets: j.Secrets, Env: EnvOf(j), RevertOnLockout: time.Duration(j.RevertOnLockout),
		Vars: map[string]json.RawMessage{}, Prompts: map[string]model.PromptValue{}, ExtraVars: map[string]any{},
		Plan: j.Plan, Rollout: j.Rollout.Model(), OnFailure: j.OnFailure.Value, Slices: j.Slices, SliceSize: j.SliceSize, Watch: j.Watch.Model(),
		PlanPrivateDiffs: j.PlanPrivateDiffs, Converge: j.Converge.Model(), Updates: j.CollectsUpdates(), HealthPlaybooks: j.Health(),
	}
	for _, step := range j.Steps {
		d.Steps = append(d.Steps, model.Step(step.Value))
	}
	for name, v := range j.Vars {
		if d.Vars[name], err = json.Marshal(Masked(name, v)); err != nil {
			return nil, err
		}
		d.ExtraVars[name] = v
	}
	return d, nil
}

// RulesOf returns the rules of a job.
func RulesOf(j *jobs.Job) model.Rules {
	r := model.Rules{
		CheckOnly: j.Check, StrictCheck: j.StrictCheck, Approve: j.Approve, Windows: Values(j.Windows), Parallel: j.Parallel, Retry: j.Retry,
		Timeout: time.Duration(j.Timeout), StopAboveHosts: j.StopAbove.Hosts, StopAbovePercent: j.StopAbove.Percent,
		Concurrent: j.Concurrent, ApprovalTimeout: time.Duration(j.ApprovalTimeout),
	}
	if j.Adhoc != nil {
		r.AdhocGroups = j.Adhoc.Groups
	}
	return r
}

// Values returns the values of a list without their positions in the file.
func Values[T any](list []yamlfile.At[T]) (out []T) {
	for _, at := range list {
		out = append(out, at.Value)
	}
	return out
}

// Literal keeps a string from being evaluated as a template. Templates run programs on the server,
// so only the project may write them.
func Literal(v any) any {
	if text, ok := v.(string); ok {
		return map[string]string{"__ansible_unsafe": text}
	}
	return v
}

// Masked returns a variable of a job without the parts whose names suggest a secret.
func Masked(name string, v any) any {
	if _, flag := v.(bool); !flag && record.SecretName(name) {
		return record.Hidden
	}
	switch v := v.(type) {
	case map[string]any:
		out := make(map[string]any, len(v))
		for key, item := range v {
			out[key] = Masked(key, item)
		}
		return out
	case []any:
		out := make([]any, len(v))
		for i, item := range v {
			out[i] = Masked("", item)
		}
		return out
	}
	return v
}

// Validate rejects options that a run cannot be given, or that select more than they seem to.
func Validate(s model.RunSpec, j *jobs.Job) error {
	o := s.Options
	pattern, texts := o.Limit, slices.AppendSeq(slices.Clone(o.Hosts), maps.Values(o.Answers))
	if o.Command != nil {
		pattern, texts = pattern+o.Command.Pattern, append(texts, o.Command.Args)
	}
	switch {
	case (j.Adhoc != nil) != o.Adhoc():
		return model.Errorf("A command is required for the job %s, and is not allowed for other jobs.", jobs.AdhocName)
	case o.PlanOnly && len(j.Steps) > 0:
		return model.Errorf("A job with steps has no plan. Plan the job of a step.")
	case len(pattern) > maxPattern:
		return model.Errorf("The host pattern has %d characters; the maximum is %d. List the hosts, or name groups.", len(pattern), maxPattern)
	case strings.Contains(pattern, "\x00") || !utf8.ValidString(pattern):
		return model.Errorf("The host pattern is not valid text.")
	case !utf8.ValidString(strings.Join(texts, " ")): // it could not be stored as it is
		return model.Errorf("Hosts, prompt values and arguments must be valid UTF-8.")
	case o.Hosts != nil && len(o.Hosts) == 0:
		return model.Errorf("The list of hosts is empty. To run on all hosts of the job, leave it out.")
	case len(o.Hosts) > MaxHosts:
		return model.Errorf("The list has %d hosts; the maximum is %d. Name groups in the limit.", len(o.Hosts), MaxHosts)
	case o.Force && s.Reason == "":
		return model.AtField("reason", model.Errorf("Enter a reason for running outside the maintenance windows. It is recorded in the audit log."))
	}
	for _, h := range o.Hosts {
		if strings.TrimSpace(h) != h || h == "" || strings.ContainsAny(h, "\r\n\x00") { // it would be another host, or several
			return model.Errorf("The host %.100q cannot be selected by its name.", h)
		}
	}
	if err := validateLaunch(o, j); err != nil {
		return err
	}
	_, err := Within(j.Limit, o.Limit)
	if err == nil && o.Command != nil {
		err = validateCommand(o.Command, j.Adhoc)
	}
	return err
}

// CleanReason trims a reason. One without a visible character becomes "".
func CleanReason(reason string) (string, error) {
	if utf8.RuneCountInString(reason) > MaxReason {
		return "", model.AtField("reason", model.Errorf("The reason has more than %d characters.", MaxReason))
	}
	return strings.TrimFunc(strings.ToValidUTF8(reason, "?"), func(r rune) bool { return unicode.IsSpace(r) || !unicode.IsGraphic(r) }), nil
}

const (
	alertsVariable = "volant_alerts"
)

// AddAlerts gives a run its alerts as a variable whose strings are never templates.
func AddAlerts(d *model.Definition, alerts []model.Alert, j *jobs.Job) {
	if len(alerts) > 0 || j.Alerts != nil && !defines(d, alertsVariable) {
		text, _ := json.Marshal(append([]model.Alert{}, alerts...)) // the spec has them as JSON too
		d.ExtraVars[alertsVariable] = literalJSON(text)
	}
}

// TooManyFailed reports whether bad of all hosts exceed max_failures.
func TooManyFailed(r model.Rules, bad, all int) bool {
	return r.StopAboveHosts > 0 && bad > r.StopAboveHosts || r.StopAbovePercent > 0 && all > 0 && 100*float64(bad)/float64(all) > r.StopAbovePercent
}

// AccessOf returns the part of a job's definition that reaches its hosts.
func AccessOf(j *jobs.Job) *model.Definition {
	return &model.Definition{Inventories: Values(j.Inventory), SSHKey: j.SSHKey, Vault: j.Vault, Env: EnvOf(j)}
}

// EnvOf returns the environment of a job for its spec.
func EnvOf(j *jobs.Job) map[string]model.EnvVar {
	if len(j.Env) == 0 {
		return nil
	}
	out := map[string]model.EnvVar{}
	for name, v := range j.Env {
		env := model.EnvVar{Secret: v.Secret, File: v.File}
		if v.Value != nil {
			env.Text, env.Value = *v.Value, new(record.Secrets).Hide(*v.Value)
			if record.SecretName(name) {
				env.Value = record.Hidden
			}
		}
		out[name] = env
	}
	return out
}

// ObeysHolds reports whether a run leaves out held hosts.
func ObeysHolds(o model.Options) bool { return o.RunsJob() || o.PlanFor != 0 }

// PlaybookDir returns the directory of a job's first playbook.
func PlaybookDir(j *jobs.Job) string {
	if len(j.Playbook) == 0 {
		return "."
	}
	return filepath.Dir(j.Playbook[0].Value)
}

// RolloutID is wire.UndoScope.Rollout for the waves of a pipeline, or "" if it never undoes them by itself.
// The run of the plan tells apart the pipelines of different servers.
func RolloutID(s model.RunSpec, pipeline int64) string {
	if d := s.Definition; d == nil || d.Rollout == nil || !d.Rollout.Undo || s.Options.Plan == nil {
		return ""
	}
	return DownloadsID(s, pipeline)
}

// DownloadsID names the packages that hosts download for a rollout. It equals RolloutID if that is
// set, so that one command releases both.
func DownloadsID(s model.RunSpec, pipeline int64) string {
	return fmt.Sprintf("%s-%d", s.Options.Plan.Run, pipeline)
}

// WithSchedule applies the schedule that a spec names: its variables to the job and, unless a user
// repeats the run, its limit to the spec.
func WithSchedule(s *model.RunSpec, j *jobs.Job) (*jobs.Job, error) {
	if s.Options.Schedule == "" {
		return j, nil
	}
	schedule := j.Schedule(s.Options.Schedule)
	if schedule == nil {
		return nil, model.Errorf("The schedule of this run has been changed or removed.")
	}
	if s.Requester.Kind == model.BySchedule {
		s.Options.Limit = schedule.Limit.Value
	}
	return j.With(schedule), nil
}
