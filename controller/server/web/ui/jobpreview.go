package ui

import (
	"context"
	"errors"
	"maps"
	"slices"

	"volant/controller/server/model"
	"volant/controller/server/work/requests"
	"volant/controller/server/work/runspec"
)

// jobPreview is the part of a job's page that precedes a rerun, an apply or a run on a selection.
type jobPreview struct {
	*requests.Preview // nil if the reader may not run the job, or chooses the hosts in the form

	// Check is the run whose preview the reader has seen or wants to apply, or "".
	Check string
	// Keep says that the page is about the revision of Check instead of the project's.
	Keep bool
	// Refusal is why the form that was just sent has started nothing, or "".
	Refusal model.Mismatch
	// Dropped are the answers of the earlier run to prompts that the job no longer has.
	Dropped []droppedAnswer
}

// droppedAnswer has no value if it was secret.
type droppedAnswer struct{ Name, Value string }

// Outdated reports whether the project has changed since the check. The reader then chooses
// between its revision and a new preview.
func (v jobPreview) Outdated() bool { return v.Preview != nil && v.Missing == model.MismatchProject }

// MayRun reports whether the page offers the run.
func (v jobPreview) MayRun() bool {
	return v.Preview == nil || (!v.Outdated() && (!v.Keep || v.Prediction != nil))
}

// addPreview adds what is known about the run that the form of a page would request.
func (p *jobPages) addPreview(ctx context.Context, page *jobPage) error {
	if !page.May || !page.Preselected() {
		return nil
	}
	if page.Preview.Keep {
		switch err := p.addKeptPreview(ctx, page); {
		case errors.As(err, new(*model.PreviewError)): // the revision has become unavailable
			page.Preview.Keep = false
		default:
			return err
		}
	}

	page.Preview.Dropped = dropUnknownAnswers(page)
	o, previews := page.options(), p.Services.Requests.Previews()
	o.Binding.Check = page.Preview.Check
	preview, err := previews.OfOptions(ctx, page.Project, page.Job.Name, o)
	page.Preview.Preview = preview

	// Another user's check of a newer commit must not replace the one that the reader has seen.
	if err != nil || page.Preview.Check == "" || preview.Prediction != nil || page.Preview.Outdated() {
		return err
	}
	other, err := previews.OfOptions(ctx, page.Project, page.Job.Name, page.options())
	if err == nil && other.Prediction != nil {
		page.Preview.Preview = other
	}
	return err
}

// addKeptPreview gives the form the job and the values of the check.
func (p *jobPages) addKeptPreview(ctx context.Context, page *jobPage) error {
	_, checked, err := p.Services.Requests.Rerun(ctx, page.Preview.Check, requests.All, nil)
	if err != nil {
		return err
	}
	o := checked
	o.Limit, o.Hosts, o.Binding = page.Chosen.Limit, page.Chosen.Hosts, model.Binding{Check: page.Preview.Check, Keep: true}
	preview, err := p.Services.Requests.Previews().OfOptions(ctx, page.Project, page.Job.Name, o)
	if err != nil {
		return err
	}
	if preview.Invalid != nil {
		return preview.Invalid
	}
	page.Preview.Preview, page.Launch, page.Command = preview, checked, checked.Command
	page.Job = preview.Job.With(preview.Job.Schedule(o.Schedule))
	page.Commit = commitOf(ctx, p.Services.Projects, page.Project, preview.Spec.Content.Commit)
	return nil
}

// options returns the options that the form of a page would send as it is.
func (page *jobPage) options() model.Options {
	o := page.Launch
	o.Limit, o.Hosts, o.Command, o.Binding = page.Chosen.Limit, page.Chosen.Hosts, page.Command, model.Binding{}
	return o
}

// dropUnknownAnswers removes the answers for which the form has no field, and returns them.
func dropUnknownAnswers(page *jobPage) (dropped []droppedAnswer) {
	o := &page.Launch
	names := slices.AppendSeq(slices.Clone(page.Chosen.SecretAnswers), maps.Keys(o.Answers))
	slices.Sort(names)
	shown := runspec.PromptValues(model.RunSpec{Options: page.Chosen}) // what the form has sent may be secret
	o.Answers, o.Values = maps.Clone(o.Answers), maps.Clone(o.Values)
	for _, name := range slices.Compact(names) {
		if _, exists := page.Job.Prompts[name]; !exists {
			delete(o.Answers, name)
			delete(o.Values, name)
			dropped = append(dropped, droppedAnswer{name, shown[name]})
		}
	}
	return dropped
}

// asksAgain reports whether the earlier run or the check had a secret answer to a prompt.
func (page *jobPage) asksAgain(name string) bool {
	if v := page.Preview.Preview; v != nil && v.Prediction != nil && slices.Contains(v.Prediction.SecretAnswers, name) {
		return true
	}
	return slices.Contains(page.Chosen.SecretAnswers, name)
}
