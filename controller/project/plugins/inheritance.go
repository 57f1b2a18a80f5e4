package plugins

import (
	"bufio"
	"context"
	_ "embed"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"syscall"

	"volant/internal/py/pyjson"
	"volant/internal/py/value"
	"volant/internal/stopwatch"
)

// ansible-core's workers are forks of the process that runs the callbacks. So an action or lookup
// finds what a callback has left in a module that both import: ARA's actions use the client of its
// callback. Such a plugin runs in a fork of the process of callbacks, made when they have handled
// all earlier events. Other plugins do not, because hosts would then wait for callbacks.

//go:embed inheritance.py
var inheritanceSource string

// callbacksFor returns the callbacks from which the plugin that a frame calls inherits, or nil.
func (h *Helper) callbacksFor(ctx context.Context, frame *value.Dict) *Callbacks {
	c := h.callbacks.Load()
	kind, _ := frame.Str("op")
	if c == nil || (kind != "action" && kind != "lookup") || (c.loaded() && len(c.modules) == 0) {
		return nil
	}

	name, _ := frame.Str("name")
	imports, known := h.imports.Load(kind + " " + name)
	if !known {
		v, err := h.call(ctx, value.DictOf("op", "imports", "kind", kind, "name", name), nil)
		if err != nil {
			return nil // the call of the plugin reports why it does not load
		}
		imports = texts(v)
		h.imports.Store(kind+" "+name, imports)
	}

	modules, _ := imports.([]string)
	if len(modules) == 0 || c.Ready(ctx) != nil || c.ended() {
		return nil
	}
	if !slices.ContainsFunc(modules, func(module string) bool { return slices.Contains(c.modules, module) }) {
		return nil
	}
	return c
}

// callInFork runs a frame in a worker that has the present state of the callbacks.
func (c *Callbacks) callInFork(ctx context.Context, frame *value.Dict, on serve) (any, error) {
	helper, err := c.forkHelper(ctx)
	if err != nil {
		return nil, fmt.Errorf("forking the process of callback plugins: %w", err)
	}
	defer helper.end()

	if _, err := helper.call(ctx, c.h.hello(), nil); err != nil {
		return nil, err
	}
	if err := c.h.introduce(ctx, helper); err != nil {
		return nil, err
	}
	worker, err := helper.fork(ctx, nil, nil)
	if err != nil {
		return nil, err
	}
	defer worker.end()

	frame.Set("watch", false)
	return worker.call(ctx, frame, on)
}

// forkHelper returns a fork of the process of callbacks, which waits for a helper's first frame.
func (c *Callbacks) forkHelper(ctx context.Context) (*process, error) {
	defer stopwatch.Begin(ctx, stopwatch.PythonStart, "workers").End()
	frames, theirFrames, err := socketPair()
	if err != nil {
		return nil, err
	}
	control, theirControl, err := socketPair()
	if err == nil {
		err = errors.Join(c.requestFork(theirFrames, theirControl), theirControl.Close())
	}
	_ = theirFrames.Close()

	var child *os.Process
	if err == nil {
		child, err = awaitFork(ctx, frames)
	}
	if err != nil {
		_ = frames.Close()
		_ = control.Close()
		return nil, err
	}
	return &process{
		parent: c.p, os: child, control: control, to: frames, raw: frames, from: bufio.NewReader(frames), errs: c.p.errs,
		limit: c.p.limit, vault: c.p.vault, masker: c.p.masker, aboutRun: c.p.aboutRun,
	}, nil
}

// requestFork sends the sockets of a new helper, and queues the request behind the events so far.
func (c *Callbacks) requestFork(frames, control *os.File) error {
	request, err := pyjson.Encode(value.DictOf("op", "fork", "source", adapterSource+objectsSource+helperProgram()))
	if err != nil {
		return err
	}
	if err := syscall.Sendmsg(int(c.p.control.Fd()), []byte{0}, syscall.UnixRights(int(frames.Fd()), int(control.Fd())), nil, 0); err != nil {
		return err
	}
	c.feed.add(request, nil) // if the process ends first, the sockets are closed with it
	return nil
}

// awaitFork reads the ID of the new process from its socket.
func awaitFork(ctx context.Context, frames *os.File) (*os.Process, error) {
	defer context.AfterFunc(ctx, func() { _ = frames.Close() })()
	var id [4]byte
	if _, err := io.ReadFull(frames, id[:]); err != nil {
		return nil, errors.Join(ctx.Err(), err)
	}
	pid := int(binary.BigEndian.Uint32(id[:]))
	if pid <= 1 {
		return nil, errors.New("invalid process ID")
	}
	return os.FindProcess(pid)
}
