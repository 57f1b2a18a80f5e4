package playbookcmd

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"volant/controller/change/undo"
	"volant/controller/cli"
	"volant/controller/cli/runscmd"
	"volant/controller/engine/resume/journal"
	"volant/controller/project/usererr"
	"volant/controller/report/record"
	"volant/controller/report/record/recording"
	"volant/internal/plural"
)

// takeResume removes --resume and the run it names, if any, from args. The remaining arguments apply
// to that run.
func takeResume(args []string) (name string, rest []string, ok bool) {
	for i, a := range args {
		value, given := strings.CutPrefix(a, "--resume=")
		switch {
		case a == "--":
			return "", args, false
		case given:
			return value, slices.Concat(args[:i], args[i+1:]), true
		case a == "--resume" && i+1 < len(args) && !strings.HasPrefix(args[i+1], "-"):
			return args[i+1], slices.Concat(args[:i], args[i+2:]), true
		case a == "--resume":
			return "", slices.Concat(args[:i], args[i+1:]), true
		}
	}
	return "", args, false
}

// resumeMain resumes an interrupted run, with its original options and those given now.
func resumeMain(ctx context.Context, p *cli.Process, t *tracker, name string, args []string) error {
	var given playbookOptions
	now := *p
	now.Optional = true
	err := cli.Parse(&now, &given, "Run playbooks on the hosts of an inventory.", args)
	t.meter.Look(now.Grammar, args)
	if err != nil {
		return err
	}
	if now.Gave("--on") {
		return cli.UsageError("--resume cannot be used with --on, because it continues a local run")
	}
	if len(given.Playbook) > 0 {
		return &usererr.Error{Kind: usererr.Options, Msg: "--resume uses the playbooks of the original run; do not specify a playbook."}
	}
	if given.healthOptions != (healthOptions{}) {
		return &usererr.Error{Kind: usererr.Options, Msg: "--resume uses --verify, --drain and --undrain of the original run; do not specify them."}
	}
	j, err := cli.Configure(p, 0)
	if err != nil {
		return err
	}
	if name == "" {
		j.Printable(false)
		return runscmd.ListRuns(j)
	}
	key, err := j.Identity()
	if err != nil {
		return err
	}
	id, err := runscmd.FindRun(j, name)
	if err != nil {
		return err
	}
	log, past, err := j.ResumeJournal(id, key)
	switch {
	case errors.Is(err, journal.ErrBusy):
		return &usererr.Error{Msg: fmt.Sprintf("Run %s is still in progress in another process.", id)}
	case err != nil:
		return err
	case log == nil:
		j.Display.Print(fmt.Sprintf("Run %s finished at %s with exit code %d; there is nothing to resume.",
			id, runscmd.LocalTime(past.End.Time), past.End.Code), "")
		if past.End.Code != 0 {
			return &cli.Exit{Code: int(past.End.Code)}
		}
		return nil
	}
	if undoRun := undo.ReversedBy(record.Dir(filepath.Join(j.StateDir(), "records")), id); undoRun != "" {
		return errors.Join(&usererr.Error{
			Msg: fmt.Sprintf("Run %s cannot be resumed, because run %s has undone its tasks.", id, undoRun), Help: "Start a new run.",
		}, log.Close())
	}
	h := past.Header
	again := *j.Process
	again.Dir = h.Dir
	if err := p.App.Chdir(h.Dir); err != nil {
		return errors.Join(fmt.Errorf("resuming a run: %w", err), log.Close())
	}
	var all playbookOptions
	line := slices.Concat(args, h.Args)
	err = cli.Parse(&again, &all, "Run playbooks on the hosts of an inventory.", line)
	t.meter.Look(again.Grammar, line)
	if err != nil {
		return errors.Join(err, log.Close())
	}
	t.recording = recording.Resume(again.Environment(), again.Command, again.Args, id, time.Unix(0, h.Created))
	k, err := t.runner(&again, all.Verbose)
	if err != nil {
		return errors.Join(err, log.Close())
	}
	k.Greet()
	k.Display.Print(fmt.Sprintf("Resuming run %s of %s, started at %s: %s done.",
		id, strings.Join(h.Playbooks, ", "), runscmd.LocalTime(h.Created), plural.Count(past.Results(), "task")), "")
	return k.playbooks(ctx, &all, log)
}
