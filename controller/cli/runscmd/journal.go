package runscmd

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"volant/controller/cli"
	"volant/controller/engine/resume/journal"
	"volant/controller/project/usererr"
)

// LocalTime formats a time of a journal, in nanoseconds since the epoch.
func LocalTime(ns int64) string { return time.Unix(0, ns).Format("2006-01-02 15:04:05") }

// FindRun returns the run with that name, the only run with that prefix, or the last interrupted run.
// Only the last case reads the journals.
func FindRun(p *cli.Session, name string) (string, error) {
	if name == "last" {
		return lastBroken(p)
	}
	names, err := journal.Names(p.JournalDir())
	if err != nil {
		return "", err
	}
	if slices.Contains(names, name) {
		return name, nil
	}
	names = slices.DeleteFunc(names, func(n string) bool { return !strings.HasPrefix(n, name) })
	if len(names) == 1 {
		return names[0], nil
	}
	return "", &usererr.Error{Msg: fmt.Sprintf("No resumable run matches %q.", name), Help: "Use --resume without a value to list the runs."}
}

// lastBroken returns the name of the last interrupted run.
func lastBroken(p *cli.Session) (string, error) {
	key, err := p.Identity()
	if err != nil {
		return "", err
	}
	runs, err := journal.List(p.JournalDir(), key)
	if err != nil {
		return "", err
	}
	for _, r := range runs {
		if r.Err == nil && !r.Running && (r.End == nil || r.End.Interrupted) {
			return r.Name, nil
		}
	}
	return "", &usererr.Error{Msg: "There is no interrupted run to resume."}
}

func removeJournal(j *cli.Session, run string) error {
	err := journal.Remove(j.JournalFile(run))
	if errors.Is(err, journal.ErrBusy) {
		return &usererr.Error{Msg: fmt.Sprintf("Cannot delete run %s: it is still in progress.", run)}
	}
	return err
}
