package playbookcmd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"volant/controller/cli"
	"volant/controller/cli/runscmd"
	"volant/controller/engine/run"
	"volant/controller/project/usererr"
	"volant/controller/report/record"
	"volant/controller/server/web/client"
)

// onServer has a server run what launch returns, and shows the run as if it were local: the same
// output, exit code and Ctrl-C. The output is rendered from the record, which the server sends as
// it grows, by show.
func (p *runner) onServer(ctx context.Context, address string, launch func(*client.Client) (*client.Launch, error), show func(context.Context, *client.Client, *client.Request) error) error {
	p.Display.Filter = record.Printable
	c, err := p.Connect(address)
	if err != nil {
		return err
	}
	l, err := launch(c)
	if err != nil {
		return err
	}
	return p.follow(ctx, c, func(own context.Context) (*client.Request, error) { return p.requestRun(ctx, own, c, l) }, show)
}

// requestRun requests a run and prints its warnings. A person who has typed the command must first
// confirm them. Ctrl-C ends ctx, and with it the question, but not own.
func (p *runner) requestRun(ctx, own context.Context, c *client.Client, l *client.Launch) (*client.Request, error) {
	if p.Prompt == nil || !cli.TypedByPerson(p.Process) {
		r, err := c.Launch(own, l)
		for _, warning := range r.Warnings {
			p.printStatus("Warning: %s", record.Printable(warning))
		}
		return r, err
	}

	r, err := c.LaunchUnlessWarned(own, l)
	var warning client.WarningError
	if !errors.As(err, &warning) {
		return r, err
	}
	p.printStatus("Warning: %s", warning)
	confirmed, err := p.Prompt.Confirm(ctx, "Request the run anyway?")
	if err != nil {
		return nil, err
	}
	if !confirmed {
		return nil, &usererr.Error{Msg: "The run was not requested."}
	}
	return c.Launch(own, l)
}

// follow makes a request and shows it.
func (p *runner) follow(ctx context.Context, c *client.Client, request func(context.Context) (*client.Request, error), show func(context.Context, *client.Client, *client.Request) error) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	// From here on, Ctrl-C cancels the request, and the rest of its output is still shown.
	own := context.WithoutCancel(ctx)
	r, err := request(own)
	if err != nil {
		return err
	}
	defer context.AfterFunc(ctx, func() {
		if err := c.Cancel(own, r.ID); err != nil {
			p.Display.Note("Cannot cancel the run: %s", err)
		}
	})()
	err = show(own, c, r)
	if err != nil && r.Pipeline != "" && ctx.Err() != nil {
		return &cli.Exit{Code: run.CodeInterrupted}
	}
	return err
}

// printStatus prints the status of a server's run on standard error.
func (p *runner) printStatus(format string, args ...any) {
	p.Flush()
	_, _ = fmt.Fprintf(p.Stderr, format+"\n", args...) // nobody reads it
}

// stopping reports the hosts that have not stopped after a run was interrupted.
type stopping struct {
	tell   func(format string, args ...any)
	hosts  []string
	told   time.Time
	silent bool // a host did not confirm that it has stopped
}

// stoppingEvery is the interval between those reports.
const stoppingEvery = time.Second

func (s *stopping) line(l record.Line) {
	switch l := l.(type) {
	case *record.Stopping:
		s.hosts, s.told = slices.Clone(l.Hosts), time.Now()
		s.tell("Interrupted. %s running: %s", hostsAre(len(s.hosts), "still"), someNames(s.hosts))
	case *record.Stopped:
		i := slices.Index(s.hosts, l.Host)
		if i < 0 {
			return
		}
		s.hosts = slices.Delete(s.hosts, i, i+1)
		if l.Silent {
			s.silent = true
			s.tell("%s did not confirm that it has stopped.", record.Printable(l.Host))
		}
		switch {
		case len(s.hosts) == 0 && !s.silent:
			s.tell("All hosts have stopped.")
		case len(s.hosts) > 0 && time.Since(s.told) > stoppingEvery:
			s.told = time.Now()
			s.tell("%s running: %s", hostsAre(len(s.hosts), "still"), someNames(s.hosts))
		}
	}
}

func hostsAre(n int, how string) string {
	if n == 1 {
		return "1 host is " + how
	}
	return fmt.Sprintf("%d hosts are %s", n, how)
}

// someNames names a few hosts.
func someNames(hosts []string) string {
	text := record.Printable(strings.Join(hosts[:min(progressNames, len(hosts))], ", "))
	if n := len(hosts) - progressNames; n > 0 {
		text += fmt.Sprintf(" and %d more", n)
	}
	return text
}

// showRemote shows a run of the server until it ends, and returns its exit code.
func (p *runner) showRemote(ctx context.Context, c *client.Client, id string) error {
	var end *record.End
	err := runscmd.WithRemoteRecord(ctx, c, id, func(s *record.Summary) (err error) {
		end, err = p.showRecord(ctx, s)
		return err
	})
	if err != nil {
		return err
	}
	if end == nil {
		return &usererr.Error{Msg: "The run " + id + " was interrupted on the server."}
	}
	if end.Code != 0 {
		return &cli.Exit{Code: end.Code}
	}
	return nil
}

// showRecord prints a record as it grows, and returns its end or nil.
func (p *runner) showRecord(ctx context.Context, s *record.Summary) (*record.End, error) {
	r, err := record.Open(s.Path)
	if err != nil {
		return nil, err
	}
	defer r.Close() //nolint:errcheck // only read
	verbosity := p.Display.Verbosity
	screen := runscmd.NewPlayback(p.Session, s, p.grouped)
	screen.Summarize = p.addsSummary()
	p.Display.Verbosity = max(p.Display.Verbosity, verbosity)
	stops := &stopping{tell: p.printStatus}
	err = r.Follow(ctx, func(l record.Line) error {
		stops.line(l)
		screen.Line(l)
		p.Flush()
		return nil
	})
	screen.Close()
	return screen.End, err
}
