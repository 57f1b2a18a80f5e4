package ui

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"volant/controller/server/auth"
	"volant/controller/server/model"
	"volant/controller/server/status/runindex"
	"volant/controller/server/work/requests"
	"volant/controller/server/work/runspec"
)

// undoPage requests the preview of an undo or, coming from one, the undo itself.
type undoPage struct {
	ID, Title string
	Of        *model.Request // of the run; nil if it cannot be undone
	Hosts     []string       // that it has changed
	From      string         // an earlier undo or preview, whose options are fixed
	Preview   *undoPreview   // of From
	Overrides bool           // the undo is that of From, but with an override
	// Verify and Drain are the playbooks of the run, if it had them.
	Verify, Drain string
	Options       model.Options
	Rules         model.Rules
	Reason        string
	Refusal       string
	Warnings      []string
	Paused        *model.Pause

	May, Open, Admin bool
}

// undoPageOf reads the run and the earlier undo that an address names.
func (p *runPages) undoPageOf(r *http.Request, from string) (*undoPage, error) {
	ctx, id := r.Context(), r.PathValue("run")
	_, s, err := p.History.Summary(ctx, id)
	if err != nil {
		return nil, err
	}
	page := &undoPage{ID: id, Title: runindex.Title(s), From: from, Options: model.Options{Undo: &model.Undo{Run: id}}}
	page.Options.Undo.Revert = r.FormValue("revert") != ""
	if s.Hosts != nil {
		page.Verify = s.Verify
		page.Drain = s.Drain
	}
	of, err := p.Services.Requests.Undoable(ctx, id)
	if errors.As(err, new(model.UserError)) {
		page.Refusal = err.Error()
		return page, nil
	} else if err != nil {
		return nil, err
	}
	if page.Hosts, err = p.Services.Requests.UndoHosts(ctx, id); err != nil {
		return nil, err
	} else if len(page.Hosts) == 0 {
		page.Refusal = "The run changed no host, so there is nothing to undo."
		return page, nil
	}
	if earlier := cmp.Or(from, r.URL.Query().Get("like")); earlier != "" {
		if _, page.Options, err = p.Services.Requests.Rerun(ctx, earlier, requests.All, nil); err != nil {
			return nil, err
		}
		if page.Options.Undo == nil || page.Options.Undo.Run != id {
			return nil, model.UserError("That run is not an undo of this one.")
		}
		page.Options.Undo = new(*page.Options.Undo)
	}
	if from != "" {
		page.Overrides = r.FormValue("override") != ""
		page.Options.Undo.Override = page.Options.Undo.Override || page.Overrides
		report, err := p.History.Report(ctx, from)
		if err != nil {
			return nil, err
		}
		page.Preview = undoPreviewOf(report.Undone, page.Overrides)
		page.Preview.Diffs = p.undoDiffsOf(ctx, report, page.Overrides)
	}
	j, err := p.Services.Projects.VisibleJob(ctx, of.Project, of.Job)
	if err != nil {
		return nil, err
	}
	if page.Preview != nil && page.Preview.Stopped != nil && !page.Overrides {
		page.Preview.Stopped.Override = "/runs/" + id + "/undo?override=yes&from=" + url.QueryEscape(from)
		page.Preview.Stopped.Options = "/runs/" + id + "/undo?like=" + url.QueryEscape(from)
	}
	page.Of, page.Rules, page.May = of, runspec.RulesOf(j), p.Services.Requests.MayRun(ctx, of.Project, of.Job)
	page.Open, page.Admin = page.Rules.InWindow(p.Services.Now()), page.May && isAdmin(ctx)
	if page.Warnings, err = p.Services.Requests.Rollbacks().UndoWarnings(ctx, page.Options); err != nil {
		return nil, err
	}
	page.Paused, err = p.Services.DB.Pause(ctx)
	return page, err
}

func (p *runPages) undoForm(w http.ResponseWriter, r *http.Request) error {
	page, err := p.undoPageOf(r, r.URL.Query().Get("from"))
	if err != nil {
		return err
	}
	return p.show(w, r, http.StatusOK, "undo", &Page{Title: "Undo " + page.Title, Section: "runs", Data: page})
}

func (p *runPages) undo(w http.ResponseWriter, r *http.Request) error {
	page, err := p.undoPageOf(r, r.PostForm.Get("from"))
	if err != nil {
		return err
	}
	var q *model.Request
	if page.Of == nil {
		err = model.UserError(page.Refusal)
	} else if err = page.read(r.PostForm); err == nil {
		q, err = p.Services.Requests.Submit(r.Context(), page.Of.Project, page.Of.Job, page.Options, page.Reason)
	}
	switch {
	case errors.Is(err, errOtherMixed): // the form is out of date
		page.Refusal = err.Error()
		return p.show(w, r, http.StatusUnprocessableEntity, "undo", &Page{Title: "Undo " + page.Title, Section: "runs", Data: page})
	case err != nil:
		return err
	default:
		return redirect(w, r, fmt.Sprintf("/requests/%d", q.ID))
	}
}

// read sets the options from the form. A partial form starts nothing.
func (page *undoPage) read(form url.Values) error {
	o, what, scope := &page.Options, form.Get("what"), form.Get("scope")
	o.Check, o.Force, page.Reason = what == "check", form.Get("anyway") != "", form.Get("reason")
	readLaunch(form, o)
	if page.From != "" && (what == "check" || what == "run" || what == "undo") {
		return page.readConsent(form.Get("mixed"))
	}
	o.Undo.Credentials, o.Undo.Handlers, o.Undo.Purge = form.Get("credentials") != "", form.Get("handlers") != "", form.Get("purge") != ""
	o.Undo.Override = form.Get("override") != ""
	o.Undo.Keep = keptItems(form.Get("keep"))
	o.Undo.SkipHTTPCheck = form.Get("skip_http_check") != ""
	o.Undo.NoVerify = form.Get("no_verify") != ""
	o.Undo.NoDrain = form.Get("no_drain") != ""
	s, err := decodeSelection(form["host"])
	if err == nil {
		o.Hosts = s.Hosts
	}
	switch {
	case what != "check" || scope != "all" && scope != "selected":
		return errIncompleteForm
	case scope == "selected":
		return err
	case form.Has("host"):
		return model.AtField("scope", model.UserError("Some hosts are selected, but so is All hosts. Choose one or the other."))
	}
	return nil
}

// keptItems returns the lines of the field for the items that an undo keeps.
func keptItems(text string) (items []string) {
	for line := range strings.Lines(text) {
		if item := strings.TrimSpace(line); item != "" {
			items = append(items, item)
		}
	}
	return items
}

// withoutMixed is the choice of a form to leave mixed hosts alone.
const withoutMixed = "no"

// errNoChoice refuses a form without a choice about mixed hosts. There is no default, because
// either choice can leave a state that never existed.
var errNoChoice = model.AtField("mixed", model.UserError("Choose whether to undo the mixed hosts too."))

const errOtherMixed = model.UserError("The preview has found other mixed hosts. Review them and submit the form again.")

// readConsent limits the undo to the hosts that are not mixed, and to the mixed ones that the form
// has shown if the user chose them. That choice is their number, since the preview may still have
// been running.
func (page *undoPage) readConsent(choice string) error {
	u := new(*page.Options.Undo)
	u.Exact = !page.Options.Check
	u.AllowMixed = nil
	page.Options.Undo = u

	mixed := page.Preview.Mixed.Hosts
	switch {
	case page.Options.Check:
	case choice == strconv.Itoa(len(mixed)):
		u.AllowMixed = mixed
	case choice != "" && choice != withoutMixed:
		return errOtherMixed
	case page.Preview.AllMixed():
		return model.AtField("mixed", model.UserError("Only mixed hosts can be undone. To undo them, check their box. If they have changed, preview again."))
	case choice == "" && len(mixed) > 0:
		return errNoChoice
	}
	return nil
}

// Selected returns the selected hosts as a set.
func (page *undoPage) Selected() map[string]bool {
	set := map[string]bool{}
	for _, host := range page.Options.Hosts {
		set[host] = true
	}
	return set
}

// holdView is a hold on a page.
type holdView struct {
	model.Hold
	Host string // the page is about this one, and releases only it
	Back string // the page's address
	May  bool
}

// holds returns the holds of a job, of a host or, without either, all that the reader may view.
func (p *views) holds(ctx context.Context, project, job, host, back string) (views []holdView, err error) {
	list, err := p.History.Index.Holds(ctx, project, job)
	for _, h := range list {
		if host == "" || slices.Contains(h.Hosts, host) {
			views = append(views, holdView{h, host, back, p.Services.Holds.MayRelease(ctx, h)})
		}
	}
	return views, err
}

// release ends a hold. The form says on which hosts: "all", or a selection.
func (p *jobPages) release(w http.ResponseWriter, r *http.Request) error {
	s, err := decodeSelection(r.PostForm["host"])
	if r.PostForm.Get("scope") == "all" && !r.PostForm.Has("host") {
		s, err = &selection{}, nil
	}
	if err == nil {
		err = p.Services.Holds.Release(r.Context(), pathID(r, "hold"), s.Hosts)
	}
	if err != nil {
		return err
	}
	return redirect(w, r, auth.Local(r.PostForm.Get("back")))
}
