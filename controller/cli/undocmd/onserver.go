package undocmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"volant/controller/cli"
	"volant/controller/project/inventory"
	"volant/controller/report/record"
	"volant/controller/server/web/client"
	"volant/wire"
)

// remoteRequest returns the request that the options stand for, and refuses those that the server controls.
func (o *undoOptions) remoteRequest() (*client.Undo, error) {
	if len(o.args()) > 0 || o.Diff || o.Directory != "" || o.Forks != nil || o.MetricsFile != "" || o.Verify+o.Drain+o.Undrain != "" {
		return nil, cli.UsageError("--on supports only --limit, --check, --yes, --override, --keep, --exact, --allow-mixed, --json, --reason, --purge, --skip-http-check, --no-verify, --no-drain, --restore-credentials and --run-handlers; the project on the server controls the rest")
	}
	if !record.IsID(strings.TrimSuffix(o.Run, wire.RevertSuffix)) {
		return nil, cli.UsageError("with --on, specify the whole ID of the run")
	}
	u := &client.Undo{Check: o.Check, Reason: o.Reason, Credentials: o.RestoreCredentials, Handlers: o.RunHandlers, Purge: o.Purge}
	u.Override = o.Override
	u.Keep = o.Keep
	u.Exact = o.Exact
	u.SkipHTTPCheck = o.SkipHTTPCheck
	u.NoVerify = o.NoVerify
	u.NoDrain = o.NoDrain
	u.AllowMixed = o.AllowMixed
	if o.Limit != nil {
		if u.Hosts = inventory.SplitPatterns(*o.Limit); len(u.Hosts) == 0 || strings.ContainsAny(*o.Limit, "@*!&~") {
			return nil, cli.UsageError("with --on, --limit takes host names separated by commas")
		}
	}
	return u, nil
}

// undoOnServer has a server undo one of its runs, and shows the results.
func undoOnServer(ctx context.Context, p *cli.Process, opt *undoOptions) error {
	u, err := opt.remoteRequest()
	if err != nil {
		return err
	}
	j, err := cli.Configure(p, opt.Verbose)
	if err != nil {
		return err
	}
	j.Printable(opt.JSON)
	c, err := j.Connect(*opt.On)
	if err != nil {
		return err
	}
	opt.again = opt.repetition(opt.Run)
	opt.again.Options = append(opt.again.Options, "--on", c.URL)
	dir, err := os.MkdirTemp("", "volant-on-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir) //nolint:errcheck // it is in the directory for such files
	runs, asks := remoteRuns{c, record.Dir(dir), j.Display.Note}, opt.asks(p)
	request := requestUndo
	if asks {
		request = requestConfirmed
	}
	result, ended := request(ctx, j, opt, runs, u)
	if len(result.hosts) == 0 {
		return ended
	}
	result.asked = asks
	result.reverseWith([]string{"--on", c.URL}, nil)
	if _, result.later, err = runs.later(ctx, opt.Run, result.hosts); err != nil && ctx.Err() == nil {
		j.Display.Note("Cannot list the later runs: %s", err)
	}
	err = show(j, opt, result)
	if slices.ContainsFunc(result.hosts, (*record.Undone).Refused) {
		say(j, opt, "For a job in git, volant rollback runs an earlier release, whatever later runs have changed.")
	}
	return cmp.Or(err, ended)
}

// requestConfirmed is requestUndo for the hosts that the user confirms.
func requestConfirmed(ctx context.Context, j *cli.Session, opt *undoOptions, runs remoteRuns, u *client.Undo) (outcome, error) {
	if err := confirmOnServer(ctx, j, opt, runs, *u); err != nil {
		return outcome{}, err
	}

	confirmed := *u
	confirmed.Exact = true
	confirmed.AllowMixed = opt.AllowMixed
	return requestUndo(ctx, j, opt, runs, &confirmed)
}

// confirmOnServer requests a preview, and asks whether to carry it out.
func confirmOnServer(ctx context.Context, j *cli.Session, opt *undoOptions, runs remoteRuns, u client.Undo) error {
	u.Check = true
	preview, err := requestUndo(ctx, j, opt, runs, &u)
	if len(preview.hosts) == 0 || ctx.Err() != nil {
		return cmp.Or(ctx.Err(), err, errors.New("the preview has no results, so the undo was not requested"))
	}
	s, later, err := runs.later(ctx, opt.Run, preview.hosts)
	if err != nil {
		return err
	}
	say(j, opt, "  Run: %s", describe(s))
	sayOrigin(j, opt, s)
	return ask(ctx, j, opt, opt.Run, preview.hosts, later)
}

// requestUndo waits for an undo on a server. The error says how it ended, and may come with results.
func requestUndo(ctx context.Context, j *cli.Session, opt *undoOptions, runs remoteRuns, u *client.Undo) (outcome, error) {
	c, result := runs.client, outcome{run: opt.Run}
	if err := ctx.Err(); err != nil {
		return result, err
	}
	// From here on, Ctrl-C cancels the request, and its results are still shown.
	own := context.WithoutCancel(ctx)
	r, err := c.Undo(own, opt.Run, u)
	if err != nil {
		return result, err
	}
	for _, warning := range r.Warnings {
		j.Display.Note("%s", record.Printable(warning))
	}
	defer context.AfterFunc(ctx, func() {
		if err := c.Cancel(own, r.ID); err != nil {
			j.Display.Note("Cannot cancel the undo: %s", err)
		}
	})()
	if result.own, err = c.Await(own, r, func(text string) { j.Display.PrintErr(text, "") }); err != nil {
		return result, err
	}
	say(j, opt, "%s run %s: %s/runs/%s", verb(u.Check), opt.Run, c.URL, result.own)
	var end *record.End
	result.hosts, end, err = runs.results(own, result.own)
	switch {
	case err != nil:
		return result, err
	case end == nil:
		return result, fmt.Errorf("the undo %s was interrupted on the server", result.own)
	case end.Error != "":
		return result, &cli.Exit{Code: end.Code, Err: errors.New(end.Error)}
	case end.Code != 0:
		return result, &cli.Exit{Code: end.Code}
	}
	return result, nil
}
