package fleet

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"

	"volant/internal/compress"
	"volant/internal/throttle"
	"volant/wire"
	"volant/wire/frame"
)

const (
	// copiesOfResult is how often the bytes of a result are in memory: encoded, decoded and for
	// the journal.
	copiesOfResult = 3
	// bytesPerLine is the memory that a line of output takes as an item of stdout_lines.
	bytesPerLine = 32
)

// join adds a piece to an encoded outcome, and decompresses that with the last one. A large
// outcome waits for room first.
func (x *exchange) join(ctx context.Context, s *slot, body []byte, m *wire.Result) ([]byte, error) {
	// An agent that keeps to the protocol sends FaultTooLarge instead, which needs some room.
	limit := int(min(cmp.Or(x.l.f.cfg.MaxResult, wire.MaxResult), math.MaxInt32)) + 4096
	size := len(body) + len(m.Data)
	if size > limit || m.Size > int64(limit) {
		return nil, &lostSlot{errors.New("the result exceeds max_result")}
	}
	if m.Size > 0 {
		return body, x.pull(ctx, s, int(m.Size))
	}
	if err := x.makeRoom(ctx, size, 0); err != nil {
		return nil, err
	}
	if body == nil {
		body = m.Data
	} else {
		body = append(body, m.Data...)
	}
	if m.More {
		return body, nil
	}
	if size > wire.LargeResult {
		s.r = frame.NewReader(s.s) // or the idle slot of each host would keep a large buffer
	}
	if m.Compressed {
		limit = min(limit, wire.MaxCompressed)
		err := x.makeRoom(ctx, min(compress.DecodedSize(body), limit), 0)
		if err != nil {
			return nil, err
		}
		if body, err = compress.Decode(body, limit); err != nil {
			return nil, &lostSlot{fmt.Errorf("reading a compressed result: %w", err)}
		}
	}
	return body, x.makeRoom(ctx, len(body), bytes.Count(body, []byte{'\n'}))
}

// pull asks for an outcome that the agent has announced, once there is room for it.
func (x *exchange) pull(ctx context.Context, s *slot, size int) error {
	if err := x.makeRoom(ctx, size, 0); err != nil {
		return err
	}
	x.ans.RoundTrips++
	if err := s.w.Send(&wire.Pull{}); err != nil {
		return &lostSlot{err}
	}
	return nil
}

// makeRoom waits until there is memory for an outcome with a size and a number of lines. The wait
// counts for no timeout: the host is not to blame for a slow terminal.
func (x *exchange) makeRoom(ctx context.Context, size, lines int) error {
	if size <= wire.LargeResult {
		return nil
	}
	var turn throttle.Queue
	defer turn.Enter(ctx)()
	x.l.f.backlog.enter()
	defer x.l.f.backlog.leave()
	return x.r.Room.Hold(ctx, copiesOfResult*size+bytesPerLine*lines)
}

// readable decodes an outcome. If it cannot be decoded, or has neither a result nor a
// fault, a fault that says so replaces it. The sub-task is not sent again for that,
// since it ran.
func (f *Fleet) readable(body []byte) (*wire.Outcome, []byte) {
	var shapes *wire.Shapes
	if f.manyHosts() {
		shapes = &f.shapes
	}
	out := new(wire.Outcome)
	err := out.ParseWith(body, shapes)
	switch {
	case err != nil:
		err = fmt.Errorf("the host's result cannot be read: %w", err)
	case out.Fault == nil && out.Result.Dict == nil:
		err = errors.New("the agent sent neither a result nor an error")
	default:
		return out, body
	}
	out = &wire.Outcome{Fault: &wire.Fault{Code: wire.FaultInternal, Text: err.Error(), Started: true}}
	body, _ = frame.Marshal(out) // cannot fail: a text and two numbers
	return out, body
}
