package record

import (
	"os"
	"path/filepath"
	"time"
)

// cleanedName is a file whose time says when old records were last removed.
const cleanedName = ".cleaned"

// CleanDaily cleans unless that was done within a day.
func (d Dir) CleanDaily(keep Keep, now time.Time) {
	if st, err := os.Stat(filepath.Join(string(d), cleanedName)); err == nil { // a mark of the future is of a clock that was wrong
		if age := now.Sub(st.ModTime()); age >= 0 && age < 24*time.Hour {
			return
		}
	}
	if d.Tended(now) == nil {
		_ = d.Clean(keep, now) // what cannot be removed now is tried tomorrow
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
