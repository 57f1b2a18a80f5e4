package ui

import (
	"encoding/csv"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/model"
)

// exportedRows is how many rows an export reads at a time.
const exportedRows = 1000

// spreadsheet writes all rows of the list of work that match as CSV. Without the parameters kind
// and check, it has every run, because scripts read that from it.
func (p *runPages) spreadsheet(w http.ResponseWriter, r *http.Request) error {
	l := newList(r, "", "")
	kind, mode := l.parameter("kind"), l.parameter("check")
	if kind == allKinds {
		l.query.Del("kind")
	}
	if mode == withoutDriftChecks {
		l.query.Del("check")
	}
	q := workQuery(l, workNames{}, readerZone(r))
	if err := listError(l); err != nil {
		return err
	}
	if kind == "" {
		q.Kind = model.WorkRuns
	}
	if mode == withoutDriftChecks {
		q.Drift = "no"
	}
	q.Limit = exportedRows

	header := []string{
		"run", "begun", "seconds", "state", "title", "who", "machine", "commit", "check", "ok", "changed", "failed", "unreachable",
		"error", "incomplete", "not_run", "request", "reason",
	}
	err := writeCSV(w, "runs.csv", header, func() (rows [][]string, _ error) {
		keys, err := p.History.Index.WorkKeys(r.Context(), q)
		if err != nil {
			return nil, err
		}
		q.Cursor.Advance(keys)
		list, err := p.History.Index.Work(r.Context(), keys, "")
		for _, work := range list {
			if work.Run != nil {
				rows = append(rows, runCells(work.Run))
			} else {
				rows = append(rows, requestCells(work))
			}
		}
		return rows, err
	})
	if err != nil {
		p.Log.Warn("Exporting runs failed", "error", err)
		_, _ = fmt.Fprintln(w, "The rest cannot be read.") // the client may have disconnected
	}
	return nil
}

func runCells(run *model.Run) []string {
	c, n := run.ExportedCounts(), strconv.Itoa
	return []string{
		run.ID, run.Started.Format(time.RFC3339), secondsCell(run.Duration()), string(run.State), run.Title, run.User, run.Machine, run.Commit,
		fmt.Sprint(run.Check), n(c.OK), n(c.Changed), n(c.Failed), n(c.Unreachable), run.Error, n(c.Incomplete), n(c.NotRun), "", run.Reason,
	}
}

// requestCells is runCells for a request, which has no counts of hosts.
func requestCells(work model.Work) []string {
	q := work.Request
	return []string{
		"", work.Time().Format(time.RFC3339), secondsCell(work.Duration()), strings.ToLower(requestStatus(q).Word), requestTitle(q), q.Initiator(), "", q.Content.Commit,
		fmt.Sprint(q.Options.Check), "", "", "", "", q.Error, "", "", fmt.Sprint(q.ID), q.Reason,
	}
}

func secondsCell(d time.Duration) string {
	if d <= 0 {
		return ""
	}
	return fmt.Sprintf("%.3f", d.Seconds())
}

// writeCSV sends a file with the rows that next returns, until it returns none or an error.
func writeCSV(w http.ResponseWriter, name string, header []string, next func() ([][]string, error)) (err error) {
	w.Header().Set("Content-Type", "text/csv; charset=utf-8")
	w.Header().Set("Content-Disposition", `attachment; filename="`+name+`"`)
	out := csv.NewWriter(w)
	for rows := [][]string{header}; len(rows) > 0 && err == nil; rows, err = next() {
		for i, row := range rows {
			rows[i] = record.SpreadsheetCells(row...)
		}
		if out.WriteAll(rows) != nil { // the client disconnected
			break
		}
	}
	return err
}
