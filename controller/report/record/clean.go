package record

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"volant/internal/atomicfile"
)

// cleanedName is a file whose time says when old records were last removed.
const cleanedName = ".cleaned"

// retentionName is a file with the retention of the server that uses the directory, as JSON.
const retentionName = ".retention"

// retention is the content of that file.
type retention struct {
	ResultsSeconds int64 `json:"results_seconds"`
	RunsSeconds    int64 `json:"runs_seconds"`
	Bytes          int64 `json:"bytes"`
}

// KeepAtLeast has CleanDaily keep what keep does. Otherwise a local run would delete the history
// of a server that is stopped.
func (d Dir) KeepAtLeast(keep Keep) error {
	data, err := json.Marshal(retention{ResultsSeconds: int64(keep.Results.Seconds()), RunsSeconds: int64(keep.Runs.Seconds()), Bytes: keep.Size})
	if err == nil {
		err = atomicfile.Replace(filepath.Join(string(d), retentionName), data, 0o600)
	}
	if err != nil {
		return fmt.Errorf("noting the retention of records: %w", err)
	}
	return nil
}

// HasServer reports whether a server uses the directory, or has used it.
func (d Dir) HasServer() bool {
	_, err := os.Stat(filepath.Join(string(d), retentionName))
	return err == nil
}

// extend raises the limits of keep to those of KeepAtLeast.
func (d Dir) extend(keep Keep) (Keep, error) {
	data, err := os.ReadFile(filepath.Join(string(d), retentionName))
	if errors.Is(err, fs.ErrNotExist) {
		return keep, nil
	}
	var r retention
	if err == nil {
		err = json.Unmarshal(data, &r)
	}
	keep.Results = max(keep.Results, time.Duration(r.ResultsSeconds)*time.Second)
	keep.Runs = max(keep.Runs, time.Duration(r.RunsSeconds)*time.Second)
	keep.Size = max(keep.Size, r.Bytes)
	return keep, err
}

// cleanBudget bounds the bytes of lines that the end of one run rewrites. After a limit was
// lowered, thousands of records may be due.
const cleanBudget = 16 << 20

// CleanDaily cleans unless that was done within a day.
func (d Dir) CleanDaily(keep Keep, now time.Time) {
	if st, err := os.Stat(filepath.Join(string(d), cleanedName)); err == nil { // a mark of the future is of a clock that was wrong
		if age := now.Sub(st.ModTime()); age >= 0 && age < 24*time.Hour {
			return
		}
	}
	if keep, err := d.extend(keep); err == nil && d.Tended(now) == nil {
		// What cannot be removed now is tried tomorrow, and what is left for lack of time by the
		// next run.
		if unfinished, _ := d.clean(keep, now, cleanBudget); unfinished {
			_ = os.Remove(filepath.Join(string(d), cleanedName))
		}
	}
}

// Tended notes that another process removes old records. Runs then leave them alone for a day.
func (d Dir) Tended(now time.Time) error {
	mark := filepath.Join(string(d), cleanedName)
	if err := os.WriteFile(mark, nil, 0o600); err != nil {
		return err
	}
	return os.Chtimes(mark, now, now)
}
