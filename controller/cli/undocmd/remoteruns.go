package undocmd

import (
	"context"
	"errors"
	"os"
	"slices"
	"strings"

	"volant/controller/change/undo"
	"volant/controller/report/record"
	"volant/controller/server/web/client"
	"volant/wire"
)

// maxRemoteLater bounds the later runs whose records are downloaded.
const maxRemoteLater = 30

// remoteRuns reads the records of a server through a temporary directory.
type remoteRuns struct {
	client *client.Client
	dir    record.Dir
	warn   func(format string, args ...any)
}

// fetch downloads the record of a run, and waits until the run has ended.
func (r remoteRuns) fetch(ctx context.Context, id string) (*record.Summary, error) {
	if !record.IsID(id) {
		return nil, errors.New("the server named a run with an invalid ID")
	}
	f, err := os.Create(r.dir.Path(id))
	if err != nil {
		return nil, err
	}
	if err := errors.Join(r.client.Follow(ctx, id, f), f.Close()); err != nil {
		return nil, err
	}
	return r.dir.Summary(id)
}

// later returns the run id, and the runs that have changed the hosts of its undo since.
func (r remoteRuns) later(ctx context.Context, id string, results []*record.Undone) (*record.Summary, []undo.Other, error) {
	id = strings.TrimSuffix(id, wire.RevertSuffix)
	s, err := r.fetch(ctx, id)
	if err != nil {
		return nil, nil, err
	}
	ids, err := r.client.ChangingRunsSince(ctx, s.Begun)
	if err != nil {
		return nil, nil, err
	}
	ids = slices.DeleteFunc(ids, func(other string) bool { return other <= id })
	if len(ids) > maxRemoteLater {
		r.warn("Only the latest %d of %d later runs were examined. Others may have changed these hosts too.", maxRemoteLater, len(ids))
	}
	for _, other := range ids[:min(len(ids), maxRemoteLater)] {
		if _, err := r.fetch(ctx, other); err != nil {
			return nil, nil, err
		}
	}
	return s, laterRuns(r.dir, id, results), nil
}

// results reads the record of an undo when it has ended. end is nil if it was interrupted.
func (r remoteRuns) results(ctx context.Context, id string) (results []*record.Undone, end *record.End, err error) {
	s, err := r.fetch(ctx, id)
	if err != nil {
		return nil, nil, err
	}
	lines, err := record.Open(s.Path)
	if err != nil {
		return nil, nil, err
	}
	defer lines.Close() //nolint:errcheck // only read
	for {
		line, err := lines.NextChange()
		switch line := line.(type) {
		case *record.Undone:
			line.Classify()
			results = append(results, line)
		case nil:
			slices.SortFunc(results, func(a, b *record.Undone) int { return strings.Compare(a.Host, b.Host) })
			return results, s.End, err
		}
		if err != nil {
			return nil, nil, err
		}
	}
}
