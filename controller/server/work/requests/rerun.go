package requests

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/setup/jobs"
	"volant/controller/server/status/runindex"
	"volant/controller/server/work/runspec"
)

// Which selects hosts of a run for a rerun.
type Which string

// The hosts of a run. Other values are those of Marked.
const (
	All         Which = "all" // what the run was asked for, also new hosts
	Undone      Which = "undone"
	Failed      Which = "failed"
	Unreachable Which = "unreachable"
	Unfinished  Which = "unfinished" // Undone, and those that the run stopped or never started
)

// Rerun returns the request of a run, and the options that repeat it on those of its hosts that
// which names and, unless only is nil, that are in only. Secret answers are not among them.
func (rs *Service) Rerun(ctx context.Context, run string, which Which, only []string) (before *model.Request, o model.Options, err error) {
	if before, err = rs.requestOfRun(ctx, run); err != nil {
		return nil, o, err
	}
	if before == nil {
		return nil, o, model.Errorf("This run cannot be rerun, because this server did not start it.")
	}
	if o, err = rs.rerunOptions(before); err != nil {
		return nil, o, err
	}
	if (which == All || which == "") && only == nil {
		return before, o, nil
	}
	report, err := rs.History.Report(ctx, run)
	if err != nil {
		return nil, o, err
	}
	if o.Hosts, err = Chosen(report, which); err != nil {
		return nil, o, err
	}
	if only != nil {
		wanted := map[string]bool{}
		for _, h := range only {
			wanted[h] = true
		}
		o.Hosts = slices.DeleteFunc(o.Hosts, func(h string) bool { return !wanted[h] })
	}
	if len(o.Hosts) == 0 {
		return nil, o, model.Errorf("No hosts of that run match the selection.")
	}
	o.Alerts = slices.DeleteFunc(slices.Clone(o.Alerts), func(a model.Alert) bool { return !slices.Contains(o.Hosts, a.Host) })
	return before, o, nil
}

// RerunRequest is Rerun on all hosts for a request that may have no run, such as a rollout.
func (rs *Service) RerunRequest(ctx context.Context, id int64) (before *model.Request, o model.Options, err error) {
	if before, err = rs.Request(ctx, id); err != nil {
		return nil, o, err
	}
	o, err = rs.rerunOptions(before)
	return before, o, err
}

// rerunOptions returns the options that repeat a request.
func (rs *Service) rerunOptions(before *model.Request) (o model.Options, _ error) {
	if before.Options.Parent != nil {
		return o, ErrStage(before)
	}
	if before.Options.LaterInventory != nil && before.Options.Undo == nil { // a rerun has the project's present commit
		return o, model.Conflict("This run has the revision of a rollback, and a rerun would not. Roll the job back to " + model.ShortCommit(before.Content.Commit) + " again.")
	}
	o = before.Options.Requestable()
	o.Force = false
	rs.carryAnswers(before, &o)
	return o, nil
}

// requestOfRun returns the request of a run, or nil if this server did not start it.
func (rs *Service) requestOfRun(ctx context.Context, run string) (*model.Request, error) {
	dir, s, err := rs.History.Summary(ctx, run)
	if err != nil || s.Request == 0 || dir.From(run) != "" {
		return nil, err
	}
	q, err := rs.Request(ctx, s.Request)
	if err != nil || q.FullName() != s.Job || !q.HasRun(run, s.Begun) { // a repaired or restored database reuses request numbers
		return nil, err
	}
	q.Run = run // the request learns it a moment after the run has started
	return q, nil
}

// carryAnswers gives a rerun the prompt values of its run, also those that came from a default
// which has changed since. It asks again for the answers that were stored before their prompts
// became secret. Otherwise it would use another user's password.
func (rs *Service) carryAnswers(before *model.Request, o *model.Options) {
	o.Answers, o.SecretAnswers = maps.Clone(o.Answers), slices.Clone(o.SecretAnswers)
	_, j, err := rs.CurrentJob(before)
	if err != nil { // submitting the rerun reports it
		return
	}
	j = j.With(j.Schedule(o.Schedule))
	values := runspec.PromptValues(before.RunSpec)
	for _, name := range j.PromptNames() {
		prompt := j.Prompts[name]
		text, had := values[name]
		_, answered := o.Answers[name]
		switch {
		case prompt.Type == jobs.Secret && o.Answers[name] != "":
			delete(o.Answers, name)
			o.SecretAnswers = append(o.SecretAnswers, name)
		case prompt.Type == jobs.Secret, answered, !had, o.Undo != nil:
		case hadOtherDefault(prompt, before.Definition.Prompts[name].Value, text):
			if o.Answers == nil {
				o.Answers = map[string]string{}
			}
			o.Answers[name] = text
		}
	}
}

// hadOtherDefault reports whether a prompt had a default that is no longer its default, and that an
// answer can stand for. An answer is never a template or a structure. text is stored as an answer.
func hadOtherDefault(prompt jobs.Prompt, stored json.RawMessage, text string) bool {
	isStructure := bytes.HasPrefix(stored, []byte("{")) || (bytes.HasPrefix(stored, []byte("[")) && prompt.Type != jobs.Multiselect)
	if isStructure || strings.Contains(text, record.Hidden) || strings.Contains(text, "{{") || strings.Contains(text, "{%") {
		return false
	}
	if now, err := json.Marshal(prompt.Default); err == nil && bytes.Equal(now, stored) {
		return false
	}
	value, err := prompt.Value(text)
	byDefault, _ := prompt.Value(prompt.DefaultText()) // nil if there is none
	return err != nil || !reflect.DeepEqual(value, byDefault)
}

// requireSecretsAgain refuses a rerun that lacks a secret answer of its run, even to an optional
// prompt: the empty value would overwrite the good one on the hosts. given is from Rerun.
func requireSecretsAgain(given model.Options, q *model.Request) error {
	for _, name := range given.SecretAnswers {
		if given.Undo == nil && q.Options.Answers[name] == "" && !slices.Contains(q.Options.SecretAnswers, name) {
			return model.AtField("prompt."+name, model.Errorf(
				"The value of the secret prompt %s is not stored. Enter it again: in the API under answers, or with -e in a terminal.", name))
		}
	}
	return nil
}

// Participants returns the names of the hosts that the plays of a run selected.
func Participants(report *record.Report) []string {
	var out []string
	for _, h := range runindex.StoppedHostsOf(report).AddTo(report.Recaps()) {
		out = append(out, h.Host)
	}
	slices.Sort(out)
	return out
}

// Chosen returns the names of the hosts of a run that which selects.
func Chosen(report *record.Report, which Which) ([]string, error) {
	if which != "" && which[0] >= '0' && which[0] <= '9' {
		return which.marked(Participants(report))
	}
	var out []string
	stopped := runindex.StoppedHostsOf(report)
	for _, h := range stopped.AddTo(report.Recaps()) {
		switch which {
		case All, "":
		case Undone:
			if h.State().Succeeded() {
				continue
			}
		case Unfinished:
			if stopped.State(h).Succeeded() {
				continue
			}
		case Failed:
			if h.Failed == 0 {
				continue
			}
		case Unreachable:
			if !h.IsUnreachable() {
				continue
			}
		default:
			return nil, model.Errorf("The host selection must be all, unfinished, undone, failed or unreachable, not %q.", string(which))
		}
		out = append(out, h.Host)
	}
	slices.Sort(out)
	return out, nil
}

// Marked encodes hosts by their positions in the result of Participants. It is short enough for a URL, even with many
// hosts: their number, a letter, and the positions as ranges or as bits.
func Marked(places []int, all int) Which {
	places = slices.DeleteFunc(slices.Clone(places), func(i int) bool { return i < 0 || i >= all })
	if len(places) == 0 {
		return ""
	}
	ranges := record.Ranges(places)
	if len(ranges) <= all/6 {
		return Which(strconv.Itoa(all) + "r" + ranges)
	}
	bits := make([]byte, (slices.Max(places)+8)/8)
	for _, i := range places {
		bits[i/8] |= 1 << (i % 8)
	}
	return Which(strconv.Itoa(all) + "b" + base64.RawURLEncoding.EncodeToString(bits))
}

func (w Which) marked(names []string) ([]string, error) {
	at := strings.IndexAny(string(w), "rb")
	if at < 0 || string(w[:at]) != strconv.Itoa(len(names)) {
		return nil, model.Errorf("The hosts of the run have changed since you selected them. Select them again.")
	}
	var out []string
	if w[at] == 'r' {
		for _, i := range record.Numbers(string(w[at+1:]), len(names)) {
			out = append(out, names[i])
		}
		return out, nil
	}
	bits, err := base64.RawURLEncoding.DecodeString(string(w[at+1:]))
	if err != nil {
		return nil, model.Errorf("The host selection is invalid. Select the hosts again.")
	}
	for i, name := range names {
		if i/8 < len(bits) && bits[i/8]&(1<<(i%8)) != 0 {
			out = append(out, name)
		}
	}
	return out, nil
}

// ErrStage is the error for repeating the request of a stage on its own.
func ErrStage(q *model.Request) error {
	return model.Conflict(fmt.Sprintf("This is a stage of pipeline %d, and cannot be repeated outside it. Resume the pipeline, or request the job again.", q.Options.Parent.Pipeline))
}
