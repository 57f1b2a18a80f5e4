package ui

import (
	"fmt"
	"mime"
	"net/http"
	"slices"
	"strconv"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/status/runindex"
	"volant/controller/server/storage/damage"
	"volant/controller/server/web/runlog"
)

// taskPage is what a task did on which hosts.
type taskPage struct {
	ID, Title string
	Check     bool
	Paths     runlog.Paths
	Task      *record.TaskReport
	Details   []*record.Detail
	Hosts     []outcomeHosts // of those without a detail, too
}

type outcomeHosts struct {
	Outcome byte
	Hosts   []string
}

func (p *runPages) task(w http.ResponseWriter, r *http.Request) error {
	id := r.PathValue("run")
	number, err := strconv.Atoi(r.PathValue("task"))
	if err != nil {
		return errNoPage
	}
	dir, err := p.History.Record(r.Context(), id)
	if err != nil {
		return err
	}
	report, details, err := dir.TaskDetails(id, number)
	if err != nil {
		return err
	}
	if number < 1 || number > len(report.Tasks) {
		return errNoPage
	}
	page := &taskPage{ID: id, Title: runindex.Title(report.Summary), Task: report.Tasks[number-1], Details: details}
	page.Check, page.Paths = inCheckMode(report.Summary), runlog.PathsOf(report)
	byOutcome := map[byte][]string{}
	for host, c := range page.Task.ByHost {
		byOutcome[c] = append(byOutcome[c], host)
	}
	for _, c := range []byte{record.Failed, record.Unreachable, record.Ignored, record.Changed, record.OK, record.Skipped} {
		if len(byOutcome[c]) > 0 {
			page.Hosts = append(page.Hosts, outcomeHosts{c, byOutcome[c]})
		}
	}
	return p.show(w, r, http.StatusOK, "task", &Page{Title: page.Task.Name, Section: "runs", Data: page})
}

// hostRunPage is what happened on a host in a run.
type hostRunPage struct {
	Waiting         bool // the host is running a task
	ID, Title, Host string
	Running, Check  bool
	Paths           runlog.Paths
	State           record.State
	Recap           *record.HostRecap
	Details         []*record.Detail
	Tasks           []hostTask
}

type hostTask struct {
	*record.TaskReport
	Outcome byte
}

func (p *runPages) hostInRun(w http.ResponseWriter, r *http.Request) error {
	id, host := r.PathValue("run"), hostOf(r.PathValue("host"))
	dir, err := p.History.Record(r.Context(), id)
	if err != nil {
		return err
	}
	report, details, err := dir.HostDetails(id, host)
	if err != nil {
		return err
	}
	page := &hostRunPage{ID: id, Title: runindex.Title(report.Summary), Host: host, Details: details, Running: report.State == record.StateRunning}
	page.Check, page.Paths = inCheckMode(report.Summary), runlog.PathsOf(report)
	report, _ = report.WithProgress()
	stopped := runindex.StoppedHostsOf(report)
	recaps, waiting := activeRunOf(report).withWaiting(stopped.AddTo(report.Recaps()))
	page.Waiting = waiting[host]
	for _, h := range recaps {
		if h.Host == host {
			page.Recap, page.State = h, stopped.State(h)
		}
	}
	for _, t := range report.Tasks {
		if i := slices.Index(t.Play.Hosts, host); i >= 0 && i < len(t.Outcomes) && t.Outcomes[i] != record.None {
			page.Tasks = append(page.Tasks, hostTask{t, t.Outcomes[i]})
		}
	}
	if page.Recap == nil && len(page.Tasks) == 0 {
		return model.NotFoundError(fmt.Sprintf("The host %q was not part of this run.", host))
	}
	return p.show(w, r, http.StatusOK, "hostrun", &Page{Title: host + " in " + page.Title, Section: "runs", Data: page})
}

func (p *runPages) compare(w http.ResponseWriter, r *http.Request) error {
	var both [2]*record.Report
	for i, name := range []string{"other", "run"} {
		var err error
		if both[i], err = p.History.SharedReport(r.Context(), r.PathValue(name)); err != nil {
			return err
		}
	}
	return p.show(w, r, http.StatusOK, "compare", &Page{Title: "Compare runs", Section: "runs", Data: map[string]any{
		"Then": both[0], "Now": both[1], "Title": runindex.Title(both[1].Summary), "Differences": record.Compare(both[0], both[1]),
		"ThenCheck": inCheckMode(both[0].Summary), "NowCheck": inCheckMode(both[1].Summary), "Paths": runlog.PathsOf(both[1]), "ThenPaths": runlog.PathsOf(both[0]),
	}})
}

// text shows the run as the terminal did.
func (p *runPages) text(w http.ResponseWriter, r *http.Request) error {
	id := r.PathValue("run")
	dir, s, err := p.History.Summary(r.Context(), id)
	if err != nil {
		return err
	}
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	download := r.URL.Query().Has("download")
	if download {
		w.Header().Set("Content-Disposition", mime.FormatMediaType("attachment", map[string]string{"filename": id + ".log"}))
	}
	if err := dir.WriteText(r.Context(), w, id); err != nil && r.Context().Err() == nil {
		p.Log.Warn("Cannot read the whole output of a run", "run", id, "error", err)
		_, _ = fmt.Fprintln(w, damage.Unreadable(err))
	}
	if download && s.End != nil && s.End.Error != "" {
		_, _ = fmt.Fprintln(w, "[ERROR]:", record.Printable(s.End.Error)) // the client disconnected
	}
	return nil
}
