package workers

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"volant/hostagent/subtask"
	"volant/wire"
	"volant/wire/frame"
)

// relay passes the messages about one sub-task between the controller and a worker.
type relay struct {
	w             *worker
	t             *subtask.Conversation
	h             subtask.Hooks
	exitedIdle    bool          // the worker had exited while idle: it did not get the sub-task
	started       bool          // the worker may have changed something
	startedSent   bool          // the controller was told
	processGroups int           // how many the worker reported
	linkLost      bool          // the worker was told that the link is lost
	cancelTimeout time.Duration // from Cancel to the worker's Result
}

// run returns the outcome without its result, the outcome as the worker encoded it (nil for
// a fault of the agent's own), and whether the worker can take another sub-task.
func (r *relay) run(ctx context.Context, task *wire.Task) (out *wire.Outcome, body []byte, healthy bool) {
	var kill *time.Timer
	cancelled := make(chan struct{})
	r.w.wmu.Lock() // so that Cancel never overtakes the sub-task
	stop := context.AfterFunc(ctx, func() {
		defer close(cancelled)
		kill = time.AfterFunc(r.cancelTimeout, func() { _ = r.w.proc.Close() }) // the worker may have stopped reading
		_ = r.w.send(&wire.Cancel{ID: task.ID})
	})
	defer func() {
		if !stop() {
			<-cancelled
			if !kill.Stop() {
				healthy = false
			}
		}
	}()
	err := r.sendTask(task)
	r.w.wmu.Unlock()
	if err != nil {
		m, _ := r.w.r.Read() // Goodbye, if it exited while idle
		_, r.exitedIdle = m.(*wire.Goodbye)
		return subtask.Fault(wire.FaultBecome, false, fmt.Errorf("the worker exited: %s", exitMessage(r.w.proc, err))), nil, false
	}
	body, err = r.relayMessages(task)
	if err != nil {
		code := wire.FaultBecome
		if r.started {
			code = wire.FaultLost
		}
		return subtask.Fault(code, r.started, fmt.Errorf("the worker exited: %s", exitMessage(r.w.proc, err))), nil, false
	}
	out = new(wire.Outcome)
	if err := out.ParseHead(body); err != nil {
		return subtask.Fault(wire.FaultInternal, true, fmt.Errorf("decoding the worker's result: %w", err)), nil, false
	}
	if err := checkFault(out.Fault, r.linkLost); err != nil {
		return subtask.Fault(wire.FaultInternal, true, err), nil, false
	}
	return out, body, true
}

// sendTask sends the sub-task to the worker, as it was received unless it has a password or
// variables of the login: neither goes to another user's process. The worker ignores how it was
// started. The caller holds the worker's wmu.
func (r *relay) sendTask(task *wire.Task) error {
	raw := r.t.Task
	if raw == nil || task.Become.Password != "" || len(task.Ahead) > 0 || len(task.Login) > 0 {
		plain := *task
		plain.Become, plain.Ahead, plain.Login = nil, nil, nil
		return r.w.w.Send(&plain)
	}
	if err := r.w.w.PutRaw(wire.KindTask, raw); err != nil {
		return err
	}
	return r.w.w.Flush()
}

// relayMessages passes messages on until the worker's result is complete.
func (r *relay) relayMessages(task *wire.Task) (body []byte, err error) {
	asked := newQuota(task)
	for {
		m, err := r.w.r.Read()
		if err != nil {
			return nil, err
		}
		switch m := m.(type) {
		case *wire.Goodbye: // see idle.Signal
			r.exitedIdle = !r.started
			return nil, errors.New("it was stopped")
		case *wire.Started:
			r.started = true
			// A worker reports its start once, and each process group. One that repeats
			// them fills neither the send buffer nor the journal.
			if m.Group == 0 && !r.startedSent {
				r.startedSent = true
				r.t.Started(0)
			} else if m.Group != 0 && r.processGroups < maxForked {
				r.processGroups++
				r.h.Forked(int(m.Group))
			}
		case *wire.Want:
			if _, err := asked.allow(task, m); err != nil {
				return nil, err
			}
			if err := r.relayBlobs(m); err != nil {
				return nil, err
			}
		case *wire.Output, *wire.Data, *wire.FileDone:
			pass, err := asked.allow(task, m)
			if err != nil {
				return nil, err
			}
			if pass {
				if d, ok := m.(*wire.Data); ok {
					r.t.CountContent(len(d.Data))
				}
				_ = r.t.Send(m) // an error does not matter: the sub-task goes on without a link
			}
		case *wire.Result:
			if len(body)+len(m.Data) > wire.MaxResult+4096 {
				return nil, errors.New("the result exceeds the size limit")
			}
			body = append(body, m.Data...)
			if !m.More {
				return body, nil
			}
		default:
			return nil, fmt.Errorf("unexpected %s", m.Kind())
		}
	}
}

// relayBlobs passes on the blobs that the worker wants. It tells the worker when the link
// is lost.
func (r *relay) relayBlobs(want *wire.Want) error {
	err := r.t.Send(want)
	for _, h := range want.Hashes {
		for last := false; !last; {
			var kind wire.Kind
			var body []byte
			if err == nil {
				kind, body, last, err = r.nextOfBlob()
			}
			if err != nil {
				r.linkLost = true
				if err := r.w.send(&wire.NoBlob{Hash: h, Lost: true}); err != nil {
					return err
				}
				break
			}
			if err := r.w.sendRaw(kind, body); err != nil {
				return err
			}
		}
	}
	return nil
}

// nextOfBlob reads the controller's next frame of a blob, and tells whether it is the last. The
// content is left to the worker: decoding it here would copy each byte of a file twice more.
func (r *relay) nextOfBlob() (kind wire.Kind, body []byte, last bool, err error) {
	if r.t.Frames == nil {
		return 0, nil, false, io.EOF
	}
	if kind, body, err = r.t.Frames.ReadRaw(); err != nil {
		return 0, nil, false, err
	}
	if kind != wire.KindData {
		if kind != wire.KindBlob && kind != wire.KindNoBlob {
			return 0, nil, false, fmt.Errorf("got %s, expected a blob", kind)
		}
		_, err = frame.Decode(kind, body)
		return kind, body, kind == wire.KindNoBlob, err
	}
	r.t.CountContent(len(body))
	const lastKey = 2 // of wire.Data
	err = wire.Parse(body, func(p *wire.Parser, key uint64) error {
		if key == lastKey {
			return p.Bool(&last)
		}
		return p.Skip()
	})
	return kind, body, last, err
}
