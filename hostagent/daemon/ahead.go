package daemon

import (
	"context"
	"encoding/binary"
	"errors"
	"io"
	"sync"
	"time"

	"volant/hostagent/subtask"
	"volant/hostagent/undo/require"
	"volant/internal/compress"
	"volant/wire"
	"volant/wire/frame"
)

const (
	// answerDelay is how long answers that were read ahead wait for others, so that they share a packet.
	answerDelay = 200 * time.Microsecond
	// batchDelay replaces it if the controller has many hosts. batchSize is how many bytes of
	// answers are then compressed together.
	batchDelay = 100 * time.Millisecond
	batchSize  = 8 << 10
	// maxTogether bounds one answer to a controller with many hosts. A larger one is left to a
	// normal request, which waits until the controller has room for it.
	maxTogether = 128 << 10
	// stopWithin is how long a sub-task waits for reading ahead to stop, since that may hold the worker that
	// it needs.
	stopWithin = 50 * time.Millisecond
	// readWithin bounds the work on one list. The controller uses no older answers.
	readWithin = 5 * time.Second
	// logWithin bounds how long the lines of one Used take.
	logWithin = 5 * time.Second
	// maxReadLists bounds the lists that a link keeps until the controller reports which answers it used.
	maxReadLists = 64
)

// readAhead holds the state of the sub-tasks that a link runs before they are requested.
type readAhead struct {
	mu      sync.Mutex // guards what follows
	running map[*reading]struct{}
	read    []*readList   // the latest last
	lines   []*wire.Task  // to be written into the host's log
	logged  chan struct{} // closed when they are; nil: there are none
}

// reading is a list of guesses in progress.
type reading struct {
	cancel context.CancelFunc
	done   chan struct{}
}

// readList are the sub-tasks of one list that were answered.
type readList struct {
	id    wire.TaskID
	tasks []*wire.Task
	run   *wire.UndoScope // identifies the run to the undo store, which notes what used answers require
}

// readAhead answers the sub-tasks that will probably follow m, up to the first that would change something.
// Nothing is written to the journal: the controller requests a lost answer again.
func (l *link) readAhead(ctx context.Context, t *subtask.Conversation, m *wire.Task) error {
	if err := t.Flush(); err != nil {
		return err
	}
	var guesses wire.Guesses
	b, err := compress.Decode(m.Ahead, wire.MaxAheadBytes)
	if err == nil {
		err = frame.Unmarshal(b, &guesses)
	}
	if err != nil {
		l.sess.log.Warn("Cannot parse the read-ahead requests", "err", err)
		return nil
	}
	ctx, end := l.ahead.begin(ctx)
	defer end()
	l.agent.busy.add(1) // else a command that a module runs may ask the idle agent to exit
	defer l.agent.busy.add(-1)
	list := &readList{id: m.ID}
	if s := m.Undo; s != nil && s.PlaybookID != 0 {
		list.run = &wire.UndoScope{Run: s.Run, Host: s.Host, PlaybookID: s.PlaybookID, PlaybookSum: s.PlaybookSum}
	}
	apart := detachedConversation()
	out, size := &answers{to: t, together: guesses.Together, flushed: time.Now()}, 0
	for i, raw := range guesses.Tasks[:min(len(guesses.Tasks), wire.MaxAhead)] {
		task := new(wire.Task)
		if err := task.ParseBody(raw); err != nil {
			break
		}
		task.ID = m.ID
		task.ID.N += uint32(i+1) << 8 // only to tell a worker which one to cancel
		task.Mode, task.Ahead, task.Profile = wire.ModeRead, nil, m.Profile
		task.Login = m.Login
		body := l.sess.readOnly(ctx, apart, task, l.sshConnection)
		if size += len(body); ctx.Err() != nil || size > wire.MaxAheadBytes {
			break
		}
		if body == nil || (guesses.Together && len(body) > maxTogether) {
			return errors.Join(out.put(), t.Put(&wire.Ahead{N: uint32(i)}))
		}
		l.ahead.remember(list, task)
		if err := out.add(body); err != nil {
			return err
		}
	}
	return out.put()
}

// answers sends the outcomes that were read ahead.
type answers struct {
	to       *subtask.Conversation
	together bool
	flushed  time.Time
	sent     uint32
	waiting  uint32 // outcomes in batch
	batch    []byte
}

func (a *answers) add(body []byte) error {
	wait := answerDelay
	if a.together {
		wait = batchDelay
		a.batch = binary.AppendUvarint(a.batch, uint64(len(body)))
	}
	a.batch = append(a.batch, body...)
	a.waiting++
	due := time.Since(a.flushed) > wait
	if a.together && len(a.batch) < batchSize && !due {
		return nil
	}
	if err := a.put(); err != nil || !due {
		return err
	}
	a.flushed = time.Now()
	return a.to.Flush()
}

// put makes a message of the waiting outcomes.
func (a *answers) put() error {
	if a.waiting == 0 {
		return nil
	}
	m := &wire.Ahead{N: a.sent, Data: compress.Encode(a.batch)}
	if a.together {
		m.Count = a.waiting
	}
	a.sent, a.waiting, a.batch = a.sent+a.waiting, 0, a.batch[:0]
	return a.to.Put(m)
}

// noJournalHooks are the hooks of sub-tasks that are not written to a journal.
var noJournalHooks = subtask.Hooks{Started: func() error { return nil }, Forked: func(int) {}}

// detachedConversation returns a conversation that receives nothing and discards what is sent.
func detachedConversation() *subtask.Conversation {
	return subtask.NewConversation(func() (wire.Message, error) { return nil, io.EOF }, frame.NewWriter(io.Discard))
}

// readOnly runs a sub-task in ModeRead or ModeLog and returns its encoded outcome, nil where
// it would change something.
func (s *agentSession) readOnly(ctx context.Context, t *subtask.Conversation, task *wire.Task, sshConnection string) []byte {
	out, body := s.execute(ctx, t, task, sshConnection, noJournalHooks)
	if out.Fault != nil || !out.ReadOnly {
		return nil
	}
	if body == nil {
		var err error
		if body, err = frame.Marshal(out); err != nil {
			return nil
		}
	}
	if task.Then != nil { // what is logged later depends on what followed
		if body != nil && out.Result.Dict == nil {
			out = new(wire.Outcome)
			if frame.Unmarshal(body, out) != nil {
				return nil
			}
		}
		if out.Then.Dict == nil {
			task.Then = nil
		}
	}
	return body
}

// begin marks a list as in progress, until end is called.
func (a *readAhead) begin(ctx context.Context) (_ context.Context, end func()) {
	ctx, cancel := context.WithTimeout(ctx, readWithin)
	r := &reading{cancel: cancel, done: make(chan struct{})}
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.running == nil {
		a.running = map[*reading]struct{}{}
	}
	a.running[r] = struct{}{}
	return ctx, func() {
		cancel()
		a.mu.Lock()
		delete(a.running, r)
		a.mu.Unlock()
		close(r.done)
	}
}

// stop cancels reading ahead: a sub-task has arrived, so the guesses were wrong.
func (a *readAhead) stop() {
	a.mu.Lock()
	running := make([]*reading, 0, len(a.running))
	for r := range a.running {
		running = append(running, r)
	}
	a.mu.Unlock()
	if len(running) == 0 {
		return
	}
	for _, r := range running {
		r.cancel()
	}
	late := time.After(stopWithin)
	for _, r := range running {
		select {
		case <-r.done:
		case <-late:
			return
		}
	}
}

// remember keeps an answered sub-task until the controller says what it used of its list.
func (a *readAhead) remember(list *readList, task *wire.Task) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if list.tasks = append(list.tasks, task); len(list.tasks) > 1 {
		return
	}
	if a.read = append(a.read, list); len(a.read) > maxReadLists {
		a.read = a.read[1:]
	}
}

// used writes the host's log lines for the answers that the controller used. They are written on use, not
// when the answers were read, so that the log shows what the play did.
func (a *readAhead) used(l *link, m *wire.Used) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, list := range a.read {
		if list.id != m.ID {
			continue
		}
		for _, n := range m.N {
			if int64(n) >= int64(len(list.tasks)) || list.tasks[n] == nil {
				continue
			}
			task := *list.tasks[n]
			list.tasks[n] = nil // its line is written only once
			task.Undo = list.run
			if !task.Quiet() || (task.Undo != nil && len(require.Of(&task)) > 0) {
				task.Mode = wire.ModeLog
				a.lines = append(a.lines, &task)
			}
		}
	}
	if len(a.lines) > 0 && a.logged == nil {
		a.logged = make(chan struct{})
		l.slots.Go(func() { a.log(l.sess) }) // ends with the lines
	}
}

// wait returns when the log lines of all used answers are written.
func (a *readAhead) wait() {
	a.mu.Lock()
	logged := a.logged
	a.mu.Unlock()
	if logged != nil {
		<-logged
	}
}

// waitBriefly lets a few pending lines be written before the next sub-task. Else both need a
// worker at once, and a second worker costs sudo and a Python server of its own.
func (a *readAhead) waitBriefly() {
	a.mu.Lock()
	logged := a.logged
	a.mu.Unlock()
	if logged != nil {
		select {
		case <-logged:
		case <-time.After(stopWithin):
		}
	}
}

// log writes lines until there are no more.
func (a *readAhead) log(s *agentSession) {
	s.agent.busy.add(1)
	defer s.agent.busy.add(-1)
	apart := detachedConversation()
	for {
		a.mu.Lock()
		lines := a.lines
		a.lines = nil
		if len(lines) == 0 {
			close(a.logged)
			a.logged = nil
			a.mu.Unlock()
			return
		}
		a.mu.Unlock()
		ctx, cancel := context.WithTimeout(s.ctx, logWithin)
		for _, task := range lines {
			if ctx.Err() == nil {
				s.execute(ctx, apart, task, "", noJournalHooks)
			}
		}
		cancel()
	}
}
