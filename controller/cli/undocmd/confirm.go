package undocmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"

	"volant/controller/change/summary"
	"volant/controller/change/undo"
	"volant/controller/cli"
	"volant/controller/engine/run"
	"volant/controller/report/events"
	"volant/controller/report/record"
	"volant/internal/lazyregexp"
	"volant/internal/plural"
)

var errDeclined = &cli.Exit{Code: run.CodeError, Err: errors.New("the undo was canceled, and nothing was changed")}

// errNothingToDo ends an undo that would change nothing, because its hosts are as before the run.
var errNothingToDo = &cli.Exit{}

// errNothingPossible ends an undo that would change nothing for any other reason.
var errNothingPossible = &cli.Exit{Code: codeNotUndone, Err: errors.New("the undo can change nothing on these hosts, so it was not started")}

// asks reports whether the undo needs a confirmation.
func (o *undoOptions) asks(p *cli.Process) bool { return !o.Check && !o.Yes && cli.AsksBeforeUndo(p) }

// confirm previews an undo without a record, and asks whether to carry it out. failed says that the preview failed on a host.
func confirm(ctx context.Context, j *cli.Session, opt *undoOptions, plan *undo.Plan, how undo.Options) (failed bool, err error) {
	how.Request.Check, how.Listen = true, func(*events.Bus) {}
	defer rememberPassphrases(&j.Ask)()
	report, err := undo.Run(ctx, j.Project, plan, &how)
	if err != nil || len(report.Hosts) == 0 {
		return false, err
	}
	err = ask(ctx, j, opt, plan.ID, report.Hosts, laterRuns(records(j), plan.ID, report.Hosts))
	if errors.Is(err, errNothingPossible) && report.Summary != nil && report.Code != 0 { // it tells unreachable hosts apart
		err = &cli.Exit{Code: report.Code, Err: errNothingPossible.Err}
	}
	return anyFailed(report.Hosts), err
}

// ask shows a preview, and returns nil if the user confirms it. It then limits opt to the exact
// hosts and the accepted mixed ones, so that a host that becomes mixed is left alone.
func ask(ctx context.Context, j *cli.Session, opt *undoOptions, id string, preview []*record.Undone, later []undo.Other) error {
	sayLater(j, opt, later)
	printReport(j, preview, true)
	sayOverrides(j, opt, preview)

	accepted, err := consent(id, preview, func(question string) (bool, error) {
		yes, err := j.Prompt.Confirm(ctx, "\n"+record.Cell(question))
		if errors.Is(err, io.EOF) {
			return false, errDeclined
		}
		return yes, err
	})
	if errors.Is(err, errNothingToDo) {
		say(j, opt, "Everything is already as it was before the run, so there is nothing to undo.")
	}
	if err != nil {
		return err
	}

	opt.Exact = true
	opt.AllowMixed = accepted
	return nil
}

// consent asks about the mixed hosts of a preview apart from the others, and returns those that the
// user accepts. The error is errDeclined if the user wants no undo. It asks nothing about hosts on
// which nothing would change, so a cause is never overridden by an answer.
func consent(id string, preview []*record.Undone, confirm func(question string) (bool, error)) (accepted []string, err error) {
	present := slices.DeleteFunc(slices.Clone(preview), (*record.Undone).Departed)
	offered := slices.DeleteFunc(slices.Clone(present), func(u *record.Undone) bool { return u.State == record.HostLeftAlone && !summary.AwaitsVerify(u) })
	changing := slices.DeleteFunc(slices.Clone(offered), func(u *record.Undone) bool { return !summary.Acts(u) && !summary.AwaitsVerify(u) })
	switch {
	case len(present) == 0:
		return nil, &cli.Exit{Code: codeNotUndone, Err: errors.New("all hosts of the run have left, so nothing was changed")}
	case len(offered) == 0:
		return nil, &cli.Exit{Code: codeNotUndone, Err: errors.New("all hosts are left alone, so nothing was changed")}
	case len(changing) == 0 && slices.ContainsFunc(present, (*record.Undone).Incomplete):
		return nil, errNothingPossible
	case len(changing) == 0:
		return nil, errNothingToDo
	}

	// A host that was not examined may be exact at its turn, so the first question includes it.
	var mixed []string
	for _, u := range changing {
		if needsConsent(u) {
			mixed = append(mixed, u.Host)
		}
	}
	others := len(slices.DeleteFunc(offered, func(u *record.Undone) bool { return needsConsent(u) || (u.Exact() && !summary.Acts(u)) }))

	start := "Undo run " + id
	if others > 0 {
		question := start + " on " + countHosts(others)
		if slices.ContainsFunc(preview, needsConsent) {
			question = "The mixed hosts may depend on what is undone. " + question + ", without the mixed ones"
		}
		if yes, err := confirm(question + "?"); err != nil || !yes {
			return nil, cmp.Or[error](err, errDeclined)
		}
		start = "Also undo it"
	}
	if len(mixed) == 0 {
		return nil, nil
	}

	yes, err := confirm(fmt.Sprintf("%s on %s (%s), %s?", start, plural.Count(len(mixed), "mixed host"), summary.SomeHosts(mixed), consequences(changing)))
	switch {
	case err != nil:
		return nil, err
	case yes:
		return mixed, nil
	case others == 0:
		return nil, errDeclined
	}
	return nil, nil
}

// needsConsent reports whether a host is mixed, or will be if it turns out to be unhealthy.
func needsConsent(u *record.Undone) bool {
	return u.Mixed() || (summary.AwaitsVerify(u) && (u.HasEffects() || u.CutsOffClients()))
}

// consequences says what the user accepts by undoing the mixed hosts of a preview.
func consequences(preview []*record.Undone) string {
	var list []string
	if slices.ContainsFunc(preview, (*record.Undone).HasEffects) {
		list = append(list, "leaving a state that never existed")
	}
	if slices.ContainsFunc(preview, (*record.Undone).CutsOffClients) {
		list = append(list, "closing ports that other machines may use")
	}
	return strings.Join(list, " and ")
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
