package daemon

import (
	"context"
	"errors"
	"fmt"
	"time"

	"volant/hostagent/subtask"
	"volant/internal/compress"
	"volant/wire"
	"volant/wire/frame"
	"volant/wire/session"
)

func isReset(err error) bool { return errors.Is(err, session.ErrReset) }

// openSlot opens a stream to the controller and serves it as a slot.
func (l *link) openSlot() {
	s, err := l.conn.OpenStream(l.conn.Context())
	if err != nil {
		// Streams fail before the connection's context ends. Until then refill would spin.
		select {
		case <-l.conn.Context().Done():
		case <-time.After(reopenAfter):
		}
		l.slotClosed(true)
		return
	}
	pull(s)
	l.slot(s)
}

// pull sends the first Pull of a slot. After a failure, the slot's first read fails too.
func pull(s session.Stream) {
	if frame.NewWriter(s).Send(&wire.Pull{}) != nil {
		s.Reset()
	}
}

// slot runs one sub-task after another on a stream that has pulled. It returns when the
// stream ends.
func (l *link) slot(s session.Stream) {
	waiting := true
	defer func() { l.slotClosed(waiting) }()
	r := frame.NewReader(s)
	t := subtask.NewConversation(r.Read, frame.NewWriter(s))
	t.Frames = r
	for {
		m, err := r.Read()
		if !l.awaitWelcome() {
			return
		}
		if err != nil {
			if l.conn.Context().Err() == nil && !isReset(err) {
				l.sess.log.Debug("Slot ended", "err", err)
				s.Reset()
			}
			return
		}
		switch m := m.(type) {
		case *wire.Ack:
			l.sess.journal.Ack(m.ID)
			continue
		case *wire.Used:
			l.ahead.used(l, m)
			continue
		}
		if err := l.checkPermission(); err != nil { // its key may have been revoked, or its lease have ended, since the handshake
			l.sess.log.Info("Connection closed", "err", err)
			_ = l.conn.Close(session.CodeRefused, err.Error())
			return
		}
		switch m := m.(type) {
		case *wire.Task:
			waiting = false
			l.slotBusy()
			l.ahead.stop()
			if m.Become != nil {
				l.ahead.waitBriefly()
			}
			t.Task = r.Body()
			err = l.task(s, t, m)
		case *wire.Collect:
			waiting = false
			l.slotBusy()
			err = l.collect(s, t, m.ID)
		default:
			l.sess.log.Warn("Unexpected message on a slot", "kind", m.Kind().String())
			s.Reset()
			return
		}
		if err != nil {
			if !isReset(err) {
				s.Reset()
			}
			return
		}
		if waiting = l.slotIdle(); !waiting {
			_ = t.Flush()
			_ = s.Close()
			return
		}
		if err := t.Send(&wire.Pull{}); err != nil {
			return
		}
	}
}

// permissionAge is how long an answer of Agent.allow is valid. It costs three file
// look-ups, and a link runs a thousand sub-tasks a second.
const permissionAge = 50 * time.Millisecond

// checkPermission reports an error when the controller may no longer use the link.
func (l *link) checkPermission() error {
	if l.agent.allow == nil {
		return nil
	}
	l.mu.Lock()
	fresh := time.Since(l.permittedAt) < permissionAge
	l.mu.Unlock()
	if fresh {
		return nil
	}
	now := time.Now()
	if err := l.agent.allow(l.conn.Peer(), l.since); err != nil {
		return err
	}
	l.mu.Lock()
	l.permittedAt = now
	l.mu.Unlock()
	return nil
}

// task runs one sub-task. Its result is buffered, and sent with the next Pull.
func (l *link) task(s session.Stream, t *subtask.Conversation, m *wire.Task) error {
	body, readOnly, err := l.sess.run(t, m, l.sshConnection, s.Context())
	if errors.Is(err, errSeenBefore) { // it was received before: send the earlier outcome
		body, err = l.outcome(s.Context(), m.ID)
	}
	if err == nil {
		err = l.putResult(t, body)
	}
	if err != nil || !readOnly || len(m.Ahead) == 0 {
		return err
	}
	return l.readAhead(s.Context(), t, m)
}

// collect answers for a sub-task that came over an earlier link.
func (l *link) collect(s session.Stream, t *subtask.Conversation, id wire.TaskID) error {
	st := l.sess.state(id)
	if err := t.Send(&wire.State{ID: id, State: st}); err != nil {
		return err
	}
	if st != wire.StateRunning && st != wire.StateDone {
		return nil
	}
	body, err := l.outcome(s.Context(), id)
	if err != nil {
		return err
	}
	return l.putResult(t, body)
}

// compressFrom is the size from which an outcome needs more than one packet.
const compressFrom = 1100

// putResult sends an encoded outcome, compressed where that makes it smaller and the
// controller can read it.
func (l *link) putResult(t *subtask.Conversation, body []byte) error {
	size := len(body)
	if l.compress && size >= compressFrom && size <= wire.MaxCompressed {
		if z := compress.Encode(body); len(z) < size {
			body = z
		}
	}
	if l.announce && len(body) > wire.LargeResult {
		if err := t.Announce(size); err != nil {
			return err
		}
	}
	return t.PutResult(body, len(body) < size)
}

// outcome waits for the encoded outcome of a sub-task that was received earlier. A lost sub-task also has an
// outcome.
func (l *link) outcome(ctx context.Context, id wire.TaskID) ([]byte, error) {
	body, err := l.sess.await(ctx, id)
	switch {
	case errors.Is(err, subtask.ErrLost):
		return frame.Marshal(subtask.Fault(wire.FaultLost, true, err))
	case errors.Is(err, subtask.ErrWithdrawn): // it had not started: the controller sends it again
		return frame.Marshal(subtask.Fault(wire.FaultWithdrawn, false, err))
	}
	if err != nil {
		return nil, fmt.Errorf("collecting %s: %w", id, err)
	}
	return body, nil
}

// reopenAfter is the pause after a slot could not be opened.
const reopenAfter = 10 * time.Millisecond
