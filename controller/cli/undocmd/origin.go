package undocmd

import (
	"fmt"
	"os"
	"strings"
	"time"

	"volant/controller/change/summary"
	"volant/controller/change/undo"
	"volant/controller/cli"
	"volant/controller/report/record"
	"volant/wire"
)

// maxLater is how many later runs the text names. JSON has all.
const maxLater = 10

func describe(s *record.Summary) string {
	what := s.Command
	switch {
	case s.Hosts == nil:
	case s.Command == undo.Command:
		what = "undo of " + s.Pattern
	case s.Module != "":
		what = s.Pattern + " -m " + s.Module
	default:
		what = strings.Join(s.Playbooks, ", ")
	}
	if strings.HasSuffix(s.ID, wire.RevertSuffix) {
		what = "lockout revert of " + what
	}
	return fmt.Sprintf("%s, started %s by %s", what, s.Begun.Local().Format(time.DateTime), s.User)
}

// sayOrigin shows where a run was started.
func sayOrigin(j *cli.Session, opt *undoOptions, s *record.Summary) {
	say(j, opt, "  Directory: %s", s.Dir)
	if s.Hosts != nil {
		say(j, opt, "  Inventory: %s", strings.Join(s.Inventory, ", "))
	}
}

// choiceNotes says why a run may not be the one that the user means. It must be called in the user's directory.
func choiceNotes(j *cli.Session, opt *undoOptions, plan *undo.Plan) (notes []string) {
	here := j.Dir
	elsewhere := plan.Dir != "" && !sameDirectory(plan.Dir, here) && opt.Directory == ""
	if elsewhere {
		notes = append(notes, fmt.Sprintf("Run %s was started in another directory: %s.", plan.ID, plan.Dir))
	}
	if plan.IsRevert() {
		notes = append(notes, "This applies the run's changes again. A host reverts them once more unless a new login succeeds.")
	}
	if opt.Run != "last" {
		return notes
	}
	isUndo := plan.Command == undo.Command && plan.Hosts != nil
	if isUndo {
		notes = append(notes, fmt.Sprintf("The last run is itself an undo. Undoing it applies the changes of run %s again.", plan.Pattern))
	}
	nothingInPlace := plan.OnlyRestarted()
	if nothingInPlace && plan.Changed() && !isUndo {
		notes = append(notes, "The last run only restarted or reloaded services.")
	}
	if !nothingInPlace && !isUndo && !elsewhere {
		return notes
	}
	meant := meantRun(records(j), plan.ID, here)
	switch {
	case meant == nil:
	case sameDirectory(meant.Dir, here):
		notes = append(notes, fmt.Sprintf("You may mean the latest run in this directory whose changes are in place (%s): volant undo %s", describe(meant), meant.ID))
	case nothingInPlace || isUndo:
		notes = append(notes, fmt.Sprintf("You may mean the latest run whose changes are in place (%s in %s): volant undo %s", describe(meant), meant.Dir, meant.ID))
	}
	return notes
}

// meantRun returns the latest run besides id that has changes and is not an undo, or nil. It prefers those of the directory here.
func meantRun(dir record.Dir, id, here string) (meant *record.Summary) {
	wanted := func(s *record.Summary) bool {
		return s.Command != undo.Command && s.ID != id && (meant == nil || sameDirectory(s.Dir, here))
	}
	for run := range undo.InEffect(dir, "", wanted, nil) {
		switch {
		case run.OnlyRestarted:
		case sameDirectory(run.Dir, here):
			return run.Summary
		case meant == nil:
			meant = run.Summary
		}
	}
	return meant
}

func sameDirectory(a, b string) bool {
	first, errA := os.Stat(a)
	second, errB := os.Stat(b)
	return a == b || errA == nil && errB == nil && os.SameFile(first, second)
}

// laterRuns returns the runs in dir that have changed the hosts of an undo since the run id.
func laterRuns(dir record.Dir, id string, results []*record.Undone) []undo.Other {
	var hosts []string
	for _, r := range results {
		hosts = append(hosts, r.Host)
	}
	return undo.Later(dir, id, hosts)
}

func sayLater(j *cli.Session, opt *undoOptions, runs []undo.Other) {
	if len(runs) > 0 {
		say(j, opt, "Later runs have changed these hosts. If they changed or need the same items, undo them first:")
	}
	for _, run := range runs[:min(len(runs), maxLater)] {
		say(j, opt, "  %s (%s) on %s", run.ID, describe(run.Summary), summary.SomeHosts(run.Changed))
	}
	if len(runs) > maxLater {
		say(j, opt, "  and %d more (--json lists them)", len(runs)-maxLater)
	}
}
