package runscmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"time"

	"volant/controller/cli"
	"volant/controller/report/record"
	"volant/controller/server/web/client"
	"volant/internal/filelock"
)

// WithRemoteRecord calls use with a temporary copy of a server's record, which grows with the run.
func WithRemoteRecord(ctx context.Context, c *client.Client, id string, use func(*record.Summary) error) error {
	const pollEvery = 100 * time.Millisecond
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	dir, err := os.MkdirTemp("", "volant-on-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir) //nolint:errcheck // it is in the directory for such files
	path := filepath.Join(dir, "run"+record.Suffix)
	f, err := os.OpenFile(path, os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	if err := filelock.Lock(f); err != nil { // the run goes on: see record.Reader.Follow
		return errors.Join(err, f.Close())
	}
	copied := make(chan error, 1)
	go func() { // ends with the run
		err := c.Follow(ctx, id, f)
		copied <- errors.Join(err, f.Close())
	}()
	// The display settings arrive with the hosts. A run that ended earlier has neither.
	s, err := record.Summarize(path)
	for over := false; !over && (err != nil || s.Hosts == nil); s, err = record.Summarize(path) {
		select {
		case cerr := <-copied:
			copied <- cerr
			over = true
		case <-time.After(pollEvery):
		}
	}
	if err != nil {
		return cmp.Or(<-copied, err)
	}
	if err := use(s); err != nil {
		return err
	}
	return <-copied
}

// followRemote is followRun for a server. An interrupt does not cancel the run.
func followRemote(ctx context.Context, j *cli.Session, c *client.Client, id string, group bool) error {
	var ended bool
	err := WithRemoteRecord(ctx, c, id, func(s *record.Summary) (err error) {
		ended, err = follow(ctx, j, s, group)
		return err
	})
	if err == nil && !ended {
		j.Display.Note("The run %s was interrupted.", id)
	}
	return err
}

// printRemoteGrouped carries out show or log for a run that has ended.
func printRemoteGrouped(ctx context.Context, j *cli.Session, c *client.Client, id, action string) error {
	var run struct{ Title, Status string }
	if err := c.Get(ctx, "runs/"+url.PathEscape(id), &run); err != nil {
		return err
	}
	if run.Status == "running" {
		return fmt.Errorf("run %s is in progress; use volant runs follow, or leave out --grouped", id)
	}
	if action == "log" {
		return followRemote(ctx, j, c, id, true)
	}
	return WithRemoteRecord(ctx, c, id, func(s *record.Summary) error {
		r, err := record.Open(s.Path)
		if err != nil {
			return err
		}
		defer r.Close() //nolint:errcheck // only read
		report := record.NewBuilder(s)
		err = r.Follow(ctx, func(l record.Line) error {
			report.Line(l)
			return nil
		})
		if err != nil {
			return err
		}
		fmt.Fprintf(j.Stdout, "%s: %s/runs/%s\n", record.Cell(run.Title), c.URL, record.Cell(id))
		return printGroupedReport(j, report.Report())
	})
}
