package ui

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"volant/controller/change/summary"
	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/status/runindex"
	"volant/internal/plural"
	"volant/wire"
)

// changeLabels has the labels of reversals, of the items and hosts of an undo, and of lockout timers.
var changeLabels = map[string]statusLabel{
	string(wire.ReversalExact):   {"ok", "Reversible"},
	string(wire.ReversalCounter): {"changed", "By counter-action"},
	string(wire.ReversalNone):    {"ignored", "Not reversible"},

	string(wire.UndoRestored):    {"applied", "Restored"},
	string(wire.UndoUnchanged):   {"ok", "Unchanged"},
	string(wire.UndoNotReversed): {"ignored", "Not reversed"},

	string(record.HostUndone):       {"ok", "Undone"},
	string(record.HostPartlyUndone): {"changed", "Partly undone"},
	string(record.HostConflict):     {"failed", "Conflict"},
	string(record.HostLeftAlone):    {"failed", "Left alone"},
	string(record.HostDeparted):     {"none", "Departed"},
	string(record.HostNotUndoable):  {"failed", "Not undoable"},
	string(record.HostUndoFailed):   {"failed", "Failed"},

	string(record.LockoutArmed):       {"failed", "Timer still armed"},
	string(record.LockoutUnconfirmed): {"failed", "Not confirmed"},
	string(record.LockoutReverted):    {"failed", "Reverted"},
	string(record.LockoutDisarmed):    {"ok", "Not reverted"},

	string(record.LockoutAccessRestored): {"failed", "Access restored"},
}

// changeLabel returns one of changeLabels. check is whether an undo is only a preview.
func changeLabel(state any, check bool) statusLabel {
	l := cmp.Or(changeLabels[fmt.Sprint(state)], statusLabel{"none", "Not listed"})
	predicted := []record.UndoState{record.HostUndone, record.HostPartlyUndone, record.HostLeftAlone}
	if check && slices.Contains(predicted, record.UndoState(fmt.Sprint(state))) {
		l.Word = "Would be " + strings.ToLower(l.Word)
	}
	return l
}

// itemLabel returns the label of what an undo did with a change, or with check would do.
func itemLabel(g *runindex.ChangeGroup, check bool) statusLabel {
	l := changeLabel(g.Status, false)
	action := g.Did
	switch {
	case action == "":
		return l
	case action == runindex.LeftAlone && g.Cause != "":
		return statusLabel{"failed", capitalized(summary.Cause(g.Cause))}
	case action == runindex.LeftAlone:
		return statusLabel{"none", capitalized(action)}
	case g.Harmless, action == "not reached":
		l.Class = "none"
	case g.Kind == wire.ChangeProgram && g.Status == wire.UndoNotReversed:
		action = "effects unknown"
	case check && g.Kind == wire.ChangeFile && action == string(wire.UndoPurged):
		action = "may be purged" // the package's scripts decide
	}
	if check && summary.Words(action, true) != action {
		action = strings.Replace("would be "+action, "be not", "not be", 1)
	}
	l.Word = capitalized(action)
	return l
}

// undoSentence summarizes the results of an undo.
func undoSentence(list []model.Reversal) string {
	var parts []string
	for _, v := range list {
		if n := len(v.Hosts) - len(v.NotReached); !v.Lockout && n > 0 {
			parts = append(parts, changeLabel(v.State, v.Check).Word+": "+plural.Count(n, "host"))
		}
		if n := len(v.NotReached); n > 0 {
			parts = append(parts, "Not reached: "+plural.Count(n, "host"))
		}
	}
	return strings.Join(parts, ". ")
}

func changeText(g *runindex.ChangeGroup) string {
	return g.Task + " " + string(g.Kind) + " " + g.Name + " " + g.Command + " " + g.Note
}

type changesTab struct {
	*runHead
	List    *List
	Changes *runindex.RunChanges
	Groups  []*runindex.ChangeGroup
	WhyNot  string // this server cannot undo the run
}

func (p *runPages) runChanges(w http.ResponseWriter, r *http.Request) error {
	var page *Page
	ctx, id, tab := r.Context(), r.PathValue("run"), &changesTab{List: newList(r, "", "Filter by task or name")}
	err := p.viewRun(r, "runchanges", false, func(p *Page, head *runHead, _ *record.Report) { page, tab.runHead = p, head })
	if err == nil {
		tab.Changes, err = p.History.ChangesOf(ctx, id)
	}
	if err != nil {
		return err
	}
	if _, err := p.Services.Requests.Undoable(ctx, id); errors.As(err, new(model.UserError)) {
		tab.WhyNot = err.Error()
	}
	reversal := tab.List.choose("reversal", "Reversal", "", "All changes", "exact", "Reversible", "counter-action", "By counter-action", "none", "Not reversible")
	groups := slices.DeleteFunc(slices.Clone(tab.Changes.On(strings.TrimSpace(tab.List.filter("host")))), func(g *runindex.ChangeGroup) bool {
		return reversal != "" && string(g.Reversal) != reversal
	})
	tab.Groups, page.Data = pageOf(tab.List, groups, changeText), tab
	return p.show(w, r, http.StatusOK, "runchanges", page, tab.List)
}

// undoResults is the part of a run's summary about its undo items.
type undoResults struct {
	List       *List
	Groups     []*runindex.ChangeGroup
	Batches    [][]string
	Summarized bool // a row stands for the files of a directory
}

// undoResultsOf returns nil for a run without such items. What was not reversed comes first.
func undoResultsOf(r *http.Request, report *record.Report) *undoResults {
	u := &undoResults{List: newList(r, "", "Filter by task or name"), Batches: summary.Batches(report.Undone)}
	all := u.List.choose("files", "Files", "", "Files by directory", "all", "Every file") != ""
	groups := runindex.UndoLines(report, all || u.List.Text != "")
	if len(groups) == 0 {
		return nil
	}
	u.Summarized = slices.ContainsFunc(groups, func(g *runindex.ChangeGroup) bool { return g.Files > 0 })
	u.Groups = pageOf(u.List, groups, changeText, byNumber("result", resultOrder),
		byText("name", func(g *runindex.ChangeGroup) string { return g.Name }))
	return u
}

// resultOrder puts problems first, and accounts, packages and services before files.
func resultOrder(g *runindex.ChangeGroup) int {
	status := g.Status
	if g.Harmless {
		status = wire.UndoUnchanged
	}
	if g.Cause != "" && status != wire.UndoFailed {
		status = wire.UndoConflict
	}
	n := 2 * slices.Index([]wire.UndoStatus{wire.UndoFailed, wire.UndoConflict, wire.UndoNotReversed, wire.UndoRestored, wire.UndoUnchanged}, status)
	if g.Kind == wire.ChangeFile {
		n++
	}
	return n
}

// laterReversals returns what later runs report about a run, without previews, and its open undo requests.
func (p *runPages) laterReversals(ctx context.Context, id string, q *model.Request) (list []model.Reversal, open []*model.Request) {
	list, _ = p.History.LaterReversals(ctx, id) // a run is also shown without the database
	if q != nil {
		open, _ = p.History.Index.OpenRequestsOfJob(ctx, q.Project, q.Job)
	}
	return slices.DeleteFunc(list, func(v model.Reversal) bool { return v.Check }),
		slices.DeleteFunc(open, func(o *model.Request) bool { return o.Options.Undo == nil || o.Options.Undo.Run != id })
}
