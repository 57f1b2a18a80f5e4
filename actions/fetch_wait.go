package actions

import (
	"context"
	"errors"
	"os"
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

// openSpecial opens a device or a pipe for writing. The wait for a reader, and for one that stops
// reading, ends with ctx.
func (d *fetchDest) openSpecial(ctx context.Context, root *os.Root, pipe bool) (*os.File, error) {
	if !pipe {
		return root.OpenFile(d.name, os.O_WRONLY, 0)
	}
	for {
		f, err := root.OpenFile(d.name, os.O_WRONLY|syscall.O_NONBLOCK, 0)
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
