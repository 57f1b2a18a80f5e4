package ui

import (
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"volant/controller/server/model"
	"volant/controller/server/work/requests"
)

// The values of the field "what", which the buttons of a job's form send.
const (
	startRun    = "run"
	startCheck  = "check"
	showKept    = "previewed" // show the page for the revision of the check
	showCurrent = "current"   // show it for the project's revision again
)

const errIncompleteForm = model.UserError("The form is incomplete. Reload the page and submit it again.")

// submit requests a run from the form on a job's page.
func (p *jobPages) submit(w http.ResponseWriter, r *http.Request) error { return p.submitOn(w, r, nil) }

// submitOn is submit, limited to a selection of hosts unless that is nil.
func (p *jobPages) submitOn(w http.ResponseWriter, r *http.Request, selected *selection) error {
	form, what := r.PostForm, r.PostForm.Get("what")
	if !slices.Contains([]string{startRun, startCheck, showKept, showCurrent}, what) { // a partial form starts nothing
		return &statusError{http.StatusBadRequest, errIncompleteForm}
	}
	page := &jobPage{
		Limit: strings.TrimSpace(form.Get("limit")), Again: form.Get("again"), On: requests.Which(form.Get("on")),
		Reason: form.Get("reason"), Anyway: form.Get("anyway") != "", Selection: selected,
		Preview: jobPreview{Check: form.Get("check"), Keep: what == showKept},
	}
	o, err := p.readOptions(r, page)
	if err != nil {
		return err
	}
	page.Launch, page.Command = o, o.Command
	if what == showKept || what == showCurrent {
		return p.showJob(w, r, http.StatusOK, page)
	}
	if o.Check = what == startCheck; !o.Check {
		o.Binding = model.Binding{Shown: form.Get("shown"), Keep: form.Has("keep")}
	}

	q, err := p.Services.Requests.Submit(r.Context(), r.PathValue("project"), r.PathValue("job"), o, page.Reason)
	if changed, ok := errors.AsType[*model.PreviewError](err); ok && page.Preselected() && needsNewPage(changed, o) {
		page.Preview.Check, page.Preview.Refusal = changed.Check, changed.Mismatch
		return p.showJob(w, r, http.StatusConflict, page)
	}
	if err != nil {
		return err
	}
	return redirect(w, r, fmt.Sprintf("/requests/%d", q.ID))
}

// needsNewPage reports whether a refusal outdates the prediction on the page. A mistyped secret
// does not, and neither does an edit of the form for a previewed revision.
func needsNewPage(changed *model.PreviewError, o model.Options) bool {
	return changed.Mismatch != model.MismatchSecretAnswers && !o.Binding.Keep
}

// readOptions returns the options of a job's form, on top of those of the run that it repeats.
func (p *jobPages) readOptions(r *http.Request, page *jobPage) (o model.Options, err error) {
	form := r.PostForm
	o.Limit = page.Limit
	if page.Again != "" {
		if _, o, err = p.rerunOptions(r.Context(), r.PathValue("project"), r.PathValue("job"), page); err != nil {
			return o, err
		}
	}
	if page.Selection != nil {
		o.Hosts = page.Selection.Hosts
	}
	o.Force, o.Command = page.Anyway, readCommand(form, o.Command)
	readLaunch(form, &o)
	// The page has named the prompts that the job no longer has.
	o.SecretAnswers = slices.DeleteFunc(o.SecretAnswers, func(name string) bool { return slices.Contains(form["dropped"], name) })
	return o, nil
}

// readCommand returns the ad hoc command of a form, or nil. A rerun keeps the options of the
// earlier command that the form lacks.
func readCommand(form url.Values, earlier *model.Command) *model.Command {
	if !form.Has("module") {
		return nil
	}
	c := model.Command{}
	if earlier != nil {
		c = *earlier
	}
	c.Pattern, c.Module, c.Args, c.Become = strings.TrimSpace(form.Get("pattern")), form.Get("module"), form.Get("args"), form.Get("become") != ""
	return &c
}
