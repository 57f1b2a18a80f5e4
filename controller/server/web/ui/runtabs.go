package ui

import (
	"cmp"
	"html/template"
	"net/http"
	"slices"
	"strings"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/web/runlog"
)

// summaryTab shows the result of a run.
type summaryTab struct {
	*runHead
	Bar   template.HTML
	Error string
	Stats *record.Stats // of set_stats

	Failures, Rescued, Changed, NotEvaluated findingList

	Undone    *undoResults
	Preview   *undoPreview
	LeftAlone *stoppedHosts // of an undo that is no preview
	Reverse   *reverseCommand

	Grid     *taskGrid
	Tasks    int
	Stopping []string // hosts that were busy when it was interrupted, and still are
	Silent   []string // those that did not confirm that they stopped
	Stopped  int      // those that did
}

type findingList struct {
	Shown []*record.Finding
	More  int
}

const shownFindings = 100

// listFindings copies the first findings: those of a run in progress change.
func listFindings(all []*record.Finding) (l findingList) {
	all, l.More = firstFindings(all)
	for _, f := range all {
		own := *f
		own.By, own.Inputs = nil, nil
		l.Shown = append(l.Shown, &own)
	}
	return l
}

func (p *runPages) run(w http.ResponseWriter, r *http.Request) error {
	return p.runTab(w, r, "run", func(head *runHead, report *record.Report) (any, error) {
		tab := &summaryTab{runHead: head, Tasks: len(report.Tasks), Stopping: slices.Clone(report.Stopping), Silent: slices.Clone(report.Silent)}
		tab.Stopped = report.Interrupted - len(tab.Stopping) - len(tab.Silent)
		if report.End != nil {
			tab.Error, tab.Stats = head.Paths.Text(report.Cause()), report.End.Stats
			if shown := report.End.Shown; shown != nil && head.State == record.StateNoHosts {
				tab.Error += "\n" + shown.Help // it names the hosts
			}
		}
		if head.Going == nil {
			s := head.StoppedHosts
			tab.Bar = runBar(model.SummaryCounts{Counts: s.Others, Incomplete: len(s.Incomplete), NotRun: len(s.NotRun)}, head.Check)
		}
		rescues := runlog.RescuesOf(report)
		failures, rescued := report.SplitErrors(func(f *record.Finding, host string) bool {
			return f.Rescued[host] || rescues[runlog.Failure{Task: f.Number, Host: host}]
		})
		tab.Failures, tab.Rescued = listFindings(failures), listFindings(rescued)
		tab.Changed, tab.NotEvaluated = listFindings(report.Changed), listFindings(report.NotEvaluated)
		tab.Grid = newTaskGrid(report, rescues)
		tab.addUndo(report, p.Services.Address)
		if tab.Preview != nil && head.Going == nil {
			tab.Preview.Diffs, tab.Changed = p.undoDiffsOf(r.Context(), report, false), findingList{}
		}
		if tab.Undone = undoResultsOf(r, report); tab.Undone != nil {
			return tab, listError(tab.Undone.List)
		}
		return tab, nil
	})
}

type hostsTab struct {
	*runHead
	List    *List
	Hosts   []*record.HostRecap
	Waiting map[string]bool // they are running a task
}

func (p *runPages) runHosts(w http.ResponseWriter, r *http.Request) error {
	return p.runTab(w, r, "runhosts", func(head *runHead, report *record.Report) (any, error) {
		list := newList(r, "", "Filter by name")
		status := list.choose("status", "Status", "", "All statuses", "failed", "Failed", "unreachable", "Unreachable",
			"changed", runLabel(record.StateChanged, head.Check).Word, "ok", "OK", "running", "Running", "incomplete", "Incomplete", "not run", "Not run")
		hosts, waiting := head.Going.withWaiting(head.StoppedHosts.AddTo(report.Recaps()))
		hosts = slices.DeleteFunc(hosts, func(h *record.HostRecap) bool {
			state := head.StoppedHosts.State(h)
			if waiting[h.Host] {
				state = record.StateRunning
			}
			return status != "" && string(state) != status
		})
		name := func(h *record.HostRecap) string { return h.Host }
		hosts = pageOf(list, hosts, name, byNumber("-status", worst), byText("host", name),
			byNumber("-ok", func(h *record.HostRecap) int { return h.OK }),
			byNumber("-changed", func(h *record.HostRecap) int { return h.Changed }),
			byNumber("-unreachable", func(h *record.HostRecap) int { return h.Unreachable }),
			byNumber("-failed", func(h *record.HostRecap) int { return h.Failed }),
			byNumber("-skipped", func(h *record.HostRecap) int { return h.Skipped }),
			byNumber("-rescued", func(h *record.HostRecap) int { return h.Rescued }),
			byNumber("-ignored", func(h *record.HostRecap) int { return h.Ignored }))
		return &hostsTab{head, list, hosts, waiting}, listError(list)
	})
}

type timingTab struct {
	*runHead
	List    *List
	Tasks   []record.TaskReport
	Longest int64
	Spent   record.Spent
}

func (p *runPages) runTiming(w http.ResponseWriter, r *http.Request) error {
	return p.runTab(w, r, "runtiming", func(head *runHead, report *record.Report) (any, error) {
		tab := &timingTab{runHead: head, List: newList(r, "", "Filter by task or file"), Spent: report.Spent, Longest: 1}
		for _, t := range report.Tasks {
			tab.Longest = max(tab.Longest, t.Wall)
		}
		for _, t := range pageOf(tab.List, report.Tasks, func(t *record.TaskReport) string { return t.Name + " " + head.Paths.File(t.Path) },
			byNumber("-duration", func(t *record.TaskReport) int64 { return t.Wall }),
			byNumber("start", func(t *record.TaskReport) int { return t.Number }),
			byText("task", func(t *record.TaskReport) string { return t.Name })) {
			tab.Tasks = append(tab.Tasks, *t)
		}
		return tab, listError(tab.List)
	})
}

type parametersTab struct {
	*runHead
	Rows [][2]string
}

func (p *runPages) runParameters(w http.ResponseWriter, r *http.Request) error {
	return p.runTab(w, r, "runparameters", func(head *runHead, report *record.Report) (any, error) {
		tab := &parametersTab{runHead: head}
		add := func(name string, values ...string) {
			if text := head.Paths.Text(strings.Join(values, ", ")); text != "" {
				tab.Rows = append(tab.Rows, [2]string{name, text})
			}
		}
		add("Run ID", head.ID)
		if head.For == nil { // else the request says it, without the files of the server
			add("Command", strings.Join(append([]string{"volant", report.Command}, report.Args...), " "))
			add("Directory", report.Dir)
		}
		if h := report.Hosts; h != nil {
			add("Playbooks", h.Playbooks...)
			add("Module", h.Module)
			add("Pattern", h.Pattern)
			add("Inventory", h.Inventory...)
			add("Limit", model.LimitText(h.ShownLimit()))
			add("Tags", h.Tags...)
			add("Skipped tags", h.SkipTags...)
			add("Check mode", map[bool]string{false: "no", true: "yes"}[h.Check])
			add("Diff mode", map[bool]string{false: "no", true: "yes"}[h.Diff])
			add("ansible-core version", cmp.Or(h.InstalledCore, h.Core))
			add("Lock digest", h.Lock)
		}
		add("Volant version", report.Release)
		add("Controller", report.Machine)
		return tab, nil
	})
}
