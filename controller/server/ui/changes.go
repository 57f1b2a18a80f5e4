package ui

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"volant/controller/record"
	"volant/controller/server/model"
	"volant/controller/server/runindex"
	"volant/wire"
)

// changeLabels has the labels of reversals, of the items and hosts of an undo, and of lockout timers.
var changeLabels = map[string]statusLabel{
	string(wire.ReversalExact):   {"ok", "Reversible"},
	string(wire.ReversalCounter): {"changed", "By counter-action"},
	string(wire.ReversalNone):    {"ignored", "Not reversible"},

	string(wire.UndoRestored):    {"changed", "Restored"},
	string(wire.UndoUnchanged):   {"ok", "Unchanged"},
	string(wire.UndoNotReversed): {"ignored", "Not reversed"},

	string(record.HostUndone):       {"ok", "Undone"},
	string(record.HostPartlyUndone): {"failed", "Partly undone"},
	string(record.HostConflict):     {"failed", "Conflict"},
	string(record.HostNotUndoable):  {"failed", "Not undoable"},
	string(record.HostUndoFailed):   {"failed", "Failed"},

	string(record.LockoutArmed):       {"failed", "Timer still armed"},
	string(record.LockoutUnconfirmed): {"failed", "Not confirmed"},
	string(record.LockoutReverted):    {"failed", "Reverted"},
	string(record.LockoutDisarmed):    {"ok", "Not reverted"},
}

// changeLabel returns one of changeLabels. check is whether an undo is only a preview.
func changeLabel(state any, check bool) statusLabel {
	l := cmp.Or(changeLabels[fmt.Sprint(state)], statusLabel{"none", "Not listed"})
	if check && slices.Contains([]string{"Undone", "Partly undone"}, l.Word) {
		l.Word = "Would be " + strings.ToLower(l.Word)
	}
	return l
}

// itemLabel returns the label of what an undo did with a change, or with check would do.
func itemLabel(g *runindex.ChangeGroup, check bool) statusLabel {
	l := changeLabel(g.Status, false)
	if g.Status != wire.UndoRestored {
		return l
	}
	action := record.UndoAction(g.Change, g.Status, false)
	if l.Word = strings.ToUpper(action[:1]) + action[1:]; check {
		l.Word = "Would be " + action
	}
	return l
}

// undoSentence summarizes the results of an undo.
func undoSentence(list []model.Reversal) string {
	var parts []string
	for _, v := range list {
		if !v.Lockout {
			parts = append(parts, changeLabel(v.State, v.Check).Word+": "+count(len(v.Hosts), "host"))
		}
	}
	return strings.Join(parts, ". ")
}

func changeText(g *runindex.ChangeGroup) string {
	return g.Task + " " + string(g.Kind) + " " + g.Name + " " + g.Note
}

type changesTab struct {
	*runHead
	List    *List
	Changes *runindex.RunChanges
	Groups  []*runindex.ChangeGroup
	WhyNot  string // this server cannot undo the run
}

func (p *Pages) runChanges(w http.ResponseWriter, r *http.Request) {
	var page *Page
	ctx, id, tab := r.Context(), r.PathValue("run"), &changesTab{List: newList(r, "", "Filter by task or name")}
	err := p.viewRun(r, "runchanges", false, func(p *Page, head *runHead, _ *record.Report) { page, tab.runHead = p, head })
	if err == nil {
		tab.Changes, err = p.History.ChangesOf(ctx, id)
	}
	if err != nil {
		p.missing(w, r, err)
		return
	}
	if p.Executor != nil {
		if _, err := p.Executor.Undoable(ctx, id); errors.As(err, new(model.UserError)) {
			tab.WhyNot = err.Error()
		}
	}
	reversal := tab.List.choose("reversal", "Reversal", "", "All changes", "exact", "Reversible", "counter-action", "By counter-action", "none", "Not reversible")
	groups := slices.DeleteFunc(slices.Clone(tab.Changes.On(strings.TrimSpace(tab.List.filter("host")))), func(g *runindex.ChangeGroup) bool {
		return reversal != "" && string(g.Reversal) != reversal
	})
	if tab.Groups = pageOf(tab.List, groups, changeText); !p.badList(w, r, tab.List) {
		page.Data = tab
		p.Render(w, r, http.StatusOK, "runchanges", page)
	}
}

// undoResults is the part of a run's summary about its undo items.
type undoResults struct {
	List   *List
	Groups []*runindex.ChangeGroup
}

// undoResultsOf returns nil for a run without such items. What was not reversed comes first.
func undoResultsOf(r *http.Request, report *record.Report) *undoResults {
	groups := runindex.UndoItems(report)
	if len(groups) == 0 {
		return nil
	}
	u := &undoResults{List: newList(r, "", "Filter by task or name")}
	order := []wire.UndoStatus{wire.UndoFailed, wire.UndoConflict, wire.UndoNotReversed, wire.UndoRestored, wire.UndoUnchanged}
	u.Groups = pageOf(u.List, groups, changeText, byNumber("result", func(g *runindex.ChangeGroup) int { return slices.Index(order, g.Status) }),
		byText("name", func(g *runindex.ChangeGroup) string { return g.Name }))
	return u
}

// laterReversals returns what later runs report about a run, without previews, and its open undo requests.
func (p *Pages) laterReversals(ctx context.Context, id string, q *model.Request) (list []model.Reversal, open []*model.Request) {
	list, _ = p.History.Index.ReversalsOf(ctx, id) // a run is also shown without the database
	if q != nil {
		open, _ = p.History.Index.OpenRequestsOfJob(ctx, q.Project, q.Job)
	}
	return slices.DeleteFunc(list, func(v model.Reversal) bool { return v.Check }),
		slices.DeleteFunc(open, func(o *model.Request) bool { return o.Options.Undo == nil || o.Options.Undo.Run != id })
}
