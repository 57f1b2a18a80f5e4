package undocmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"sync"

	"golang.org/x/sys/unix"

	"volant/controller/change/undo"
	"volant/controller/cli"
	"volant/controller/events"
	"volant/controller/record"
	"volant/controller/run"
	"volant/internal/lazyregexp"
)

// yesVariable has the effect of --yes.
const yesVariable = "VOLANT_UNDO_YES"

var errDeclined = &cli.Exit{Code: run.CodeError, Err: errors.New("the undo was canceled, and nothing was changed")}

// asks reports whether the undo needs a confirmation: a person has typed the command. A shell makes
// such a command the leader of the terminal's foreground process group, which it does not for a command in a script.
func (o *undoOptions) asks(p *cli.Process) bool {
	yes, _ := p.Getenv(yesVariable)
	if o.Check || o.Yes || slices.Contains([]string{"1", "true", "yes", "on"}, strings.ToLower(yes)) {
		return false
	}
	out := cli.FileOf(p.Direct())
	if p.Stdin == nil || out == nil || !cli.IsTerminal(p.Stdin) || !cli.IsTerminal(out) {
		return false
	}
	foreground, err := unix.IoctlGetInt(int(p.Stdin.Fd()), unix.TIOCGPGRP)
	return err == nil && foreground == os.Getpid() && unix.Getpgrp() == foreground
}

// confirm previews an undo without a record, and asks whether to carry it out. failed says that the preview failed on a host.
func confirm(ctx context.Context, j *cli.Session, opt *undoOptions, plan *undo.Plan, how undo.Options) (failed bool, err error) {
	how.Request.Check, how.Listen = true, func(*events.Bus) {}
	defer rememberPassphrases(&j.Ask)()
	report, err := undo.Run(ctx, j.Project, plan, &how)
	if err != nil || len(report.Hosts) == 0 {
		return false, err
	}
	return anyFailed(report.Hosts), ask(ctx, j, opt, plan.ID, report.Hosts, laterRuns(records(j), plan.ID, report.Hosts))
}

// ask shows a preview, and returns nil if the user confirms it.
func ask(ctx context.Context, j *cli.Session, opt *undoOptions, id string, preview []*record.Undone, later []undo.Other) error {
	sayLater(j, opt, later)
	printReport(j, preview, true)
	yes, err := j.Prompt.Confirm(ctx, fmt.Sprintf("\nUndo run %s on %s?", record.Cell(id), countHosts(len(preview))))
	if err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	if !yes {
		return errDeclined
	}
	return nil
}

// reusableAnswer matches the questions of SSH logins that are not about a one-time code.
var reusableAnswer = lazyregexp.New(`passphrase for|'s password|\) Password`)

// rememberPassphrases notes the passphrases and passwords that SSH logins ask for. After a call of
// replay, each question is answered once from those notes.
func rememberPassphrases(q *run.Questions) (replay func()) {
	ask := q.Passphrase
	if ask == nil {
		return func() {}
	}
	var mu sync.Mutex // guards noted and ready
	var ready map[string]string
	noted := map[string]string{}
	q.Passphrase = func(ctx context.Context, prompt string) (string, error) {
		mu.Lock()
		answer, known := ready[prompt]
		delete(ready, prompt)
		mu.Unlock()
		if known {
			return answer, nil
		}
		answer, err := ask(ctx, prompt)
		if err == nil && reusableAnswer.MatchString(prompt) {
			mu.Lock()
			defer mu.Unlock()
			noted[prompt] = answer
		}
		return answer, err
	}
	return func() {
		mu.Lock()
		defer mu.Unlock()
		ready, noted = noted, map[string]string{}
	}
}
