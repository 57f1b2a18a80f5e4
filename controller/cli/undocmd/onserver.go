package undocmd

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"volant/controller/cli"
	"volant/controller/inventory"
	"volant/controller/record"
	"volant/controller/server/client"
)

// remoteRequest returns the request that the options stand for, and refuses those that the server controls.
func (o *undoOptions) remoteRequest() (*client.Undo, error) {
	if len(o.args()) > 0 || o.Diff || o.Directory != "" || o.Forks != nil || o.MetricsFile != "" {
		return nil, cli.UsageError("--on supports only --limit, --check, --json, --reason, --purge, --restore-credentials and --run-handlers; the project on the server controls the rest")
	}
	if !record.IsID(o.Run) {
		return nil, cli.UsageError("with --on, specify the whole ID of the run")
	}
	u := &client.Undo{Check: o.Check, Reason: o.Reason, Credentials: o.RestoreCredentials, Handlers: o.RunHandlers, Purge: o.Purge}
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
	c := &client.Client{Server: record.Server{TokenFile: j.Config.String("VOLANT_REPORT_TOKEN_FILE")}}
	if err := c.Parse(*opt.On); err != nil {
		return cli.OptionsError("--on: %s", err)
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	// From here on, Ctrl-C cancels the request, and its results are still shown.
	own := context.WithoutCancel(ctx)
	r, err := c.Undo(own, opt.Run, u)
	if err != nil {
		return err
	}
	defer context.AfterFunc(ctx, func() {
		if err := c.Cancel(own, r.ID); err != nil {
			j.Display.Note("Cannot cancel the undo: %s", err)
		}
	})()
	id, err := c.Await(own, r, func(text string) { j.Display.PrintErr(text, "") })
	if err != nil {
		return err
	}
	say(j, opt, "%s run %s: %s/runs/%s", opt.verb(), opt.Run, c.URL, id)
	results, end, err := remoteResults(own, c, id)
	if err == nil && len(results) > 0 {
		err = show(j, opt, opt.Run, id, results)
	}
	switch {
	case err != nil:
		return err
	case end == nil:
		return fmt.Errorf("the undo %s was interrupted on the server", id)
	case end.Error != "":
		return &cli.Exit{Code: end.Code, Err: errors.New(end.Error)}
	case end.Code != 0:
		return &cli.Exit{Code: end.Code}
	}
	return nil
}

// remoteResults reads the record of an undo when it has ended. end is nil if it was interrupted.
func remoteResults(ctx context.Context, c *client.Client, id string) (results []*record.Undone, end *record.End, err error) {
	f, err := os.CreateTemp("", "volant-on-*"+record.Suffix)
	if err != nil {
		return nil, nil, err
	}
	defer os.Remove(f.Name()) //nolint:errcheck // it is in the directory for such files
	if err := errors.Join(c.Follow(ctx, id, f), f.Close()); err != nil {
		return nil, nil, err
	}
	r, err := record.Open(f.Name())
	if err != nil {
		return nil, nil, err
	}
	defer r.Close() //nolint:errcheck // only read
	for {
		line, err := r.NextChange()
		switch line := line.(type) {
		case *record.Undone:
			results = append(results, line)
		case *record.End:
			end = line
		case nil:
			slices.SortFunc(results, func(a, b *record.Undone) int { return strings.Compare(a.Host, b.Host) })
			return results, end, err
		}
		if err != nil {
			return nil, nil, err
		}
	}
}
