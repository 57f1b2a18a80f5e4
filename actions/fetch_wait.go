package actions

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"sync"
	"syscall"
	"time"

	"volant/internal/fileio"
)

// awaitTarget is fetchTarget for a destination that may be on a file system that does not answer.
func awaitTarget(ctx context.Context, r *Run, src, dest string) (*fetchDest, error) {
	var target *fetchDest
	var err error
	if err := fileio.Await(ctx, func() { target, err = fetchTarget(r, src, dest) }); err != nil {
		return nil, err
	}
	return target, err
}

// awaitSums is sums for a destination that may be on a file system that does not answer.
func (d *fetchDest) awaitSums(ctx context.Context) (string, string, error) {
	var sum, md5sum string
	var err error
	if err := fileio.Await(ctx, func() { sum, md5sum, err = d.sums() }); err != nil {
		return "", "", err
	}
	return sum, md5sum, err
}

// openForWriting opens the destination as sftp does. If it is a pipe, the wait for a reader, and
// for one that stops reading, ends with ctx.
func (d *fetchDest) openForWriting(ctx context.Context, mode fs.FileMode) (*os.File, error) {
	const flag = os.O_WRONLY | os.O_CREATE | os.O_TRUNC
	if info, err := os.Stat(d.path); err != nil || info.Mode()&fs.ModeNamedPipe == 0 {
		return d.open(flag, mode)
	}
	for {
		f, err := d.open(os.O_WRONLY|syscall.O_NONBLOCK, 0)
		if err == nil {
			context.AfterFunc(ctx, func() { _ = f.SetWriteDeadline(time.Now()) })
		}
		if !errors.Is(err, syscall.ENXIO) {
			return f, err
		}
		select {
		case <-time.After(20 * time.Millisecond):
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// overwriting maps each destination that is being written to a channel that is closed afterward.
var overwriting sync.Map

// claimDestination waits until no other task overwrites the path. Hosts that share a flat dest
// would otherwise leave a mixture of their files.
func claimDestination(ctx context.Context, path string) (release func(), err error) {
	done := make(chan struct{})
	for {
		other, busy := overwriting.LoadOrStore(path, done)
		if !busy {
			return func() {
				overwriting.Delete(path)
				close(done)
			}, nil
		}
		otherDone, _ := other.(chan struct{})
		select {
		case <-otherDone:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}
