// Package dedup keeps a journal of an agent's sub-tasks, so that none runs twice and no result is lost.
//
//	entry    the state of one sub-task: started, ended with a result, or lost
//	record   one item of the file: started, forked, result, withdrawn, acknowledged
//	header   a record that says which agent process wrote those after it, and when
//
// Results are encrypted with a key that exists only in the agent's memory. While a newer agent replaces an
// older one, both may write to one file, so they lock it.
package dedup

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"volant/internal/filelock"
	"volant/stage"
	"volant/wire"
	"volant/wire/frame"
)

// Bounds of one session's journal.
const (
	maxJournal    = 64 << 20 // bytes of results; above it the oldest are dropped and count as lost
	maxRecord     = wire.MaxResult + 4096
	truncateAbove = 256 << 10 // a journal without outstanding results is emptied above this size
	version       = 1
	headerEvery   = time.Hour // a new header is written after this time, with the next record
)

// recordKind is the kind of a record in a journal file. The numbers never change.
type recordKind uint8

const (
	recHeader    recordKind = 1
	recStarted   recordKind = 2
	recForked    recordKind = 3
	recResult    recordKind = 4
	recWithdrawn recordKind = 5
	recAck       recordKind = 6
	recDamaged   recordKind = 7 // records before this one were unreadable and are cut off
)

// entry is what the journal knows of one sub-task.
type entry struct {
	state wire.TaskState
	// off and size are where the encrypted result is in the file. body is the
	// result itself if it could not be written.
	off, size int64
	body      []byte
	group     int // process group and the start time of its leader
	start     string
	ownerPID  int // agent process that started it
	ownerTime string
}

// Journal remembers, per session, what was started and how it ended, so that
// nothing runs twice and no result is lost. Without a file (local sessions) it
// remembers only in memory.
type Journal struct {
	path string // empty: memory only
	seal func(id wire.TaskID, plain []byte) []byte
	open func(id wire.TaskID, sealed []byte) ([]byte, error)

	mu            sync.Mutex // guards what follows
	f             *os.File
	size          int64 // of the file
	entries       map[wire.TaskID]*entry
	order         []wire.TaskID // results, the oldest first, which is dropped first
	live          int64         // bytes of results not acknowledged
	acks          []wire.TaskID // acknowledged, but not yet in the file
	damaged       bool          // the file has unreadable records: an unknown sub-task may have run
	shared        bool          // an agent that was replaced still finishes its sub-tasks and writes here
	headerPending bool          // the header of this process is not written yet
	headerWritten time.Time     // when a header was last written; it shows the age of the file
	afterRead     func()        // hook for tests, between reading the file and checking who wrote it
	pid           int           // this process
	start         string
	// ownerPID and ownerTime are of the last header that was read: the process that
	// wrote the records after it.
	ownerPID  int
	ownerTime string
}

var crcTable = crc32.MakeTable(crc32.Castagnoli)

// Suffix ends the names of journal files, which begin with the session's.
const Suffix = ".journal"

// Open reads what path holds, or starts an empty journal. Results are sealed with
// the session's key. Without a path the journal is in memory only.
func Open(path string, key []byte) (*Journal, error) {
	if path == "" {
		return open("")
	}
	s, err := newSealer(key)
	if err != nil {
		return nil, err
	}
	j, err := open(path)
	if err != nil {
		return nil, err
	}
	j.seal, j.open = s.seal, s.open
	return j, nil
}

// ownStart is when this process began.
var ownStart = sync.OnceValue(func() string { return stage.ProcessStart(os.Getpid()) })

// open is Open without a key.
func open(path string) (*Journal, error) {
	j := &Journal{path: path, entries: map[wire.TaskID]*entry{}, pid: os.Getpid(), start: ownStart()}
	if path == "" {
		return j, nil
	}
	for {
		f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE|os.O_APPEND, 0o600)
		if err != nil {
			return nil, fmt.Errorf("opening the journal: %w", err)
		}
		j.f = f
		unlock := j.lock()
		if !sameFile(f, path) { // the file was replaced meanwhile, see compact
			f.Close()
			continue
		}
		if err = j.load(); err == nil || full(err) {
			err = j.writeHeader()
		}
		unlock()
		if err != nil {
			f.Close()
			return nil, err
		}
		return j, nil
	}
}

// full reports whether a write failed because the disk or the quota is full. That may
// pass.
func full(err error) bool { return errors.Is(err, unix.ENOSPC) || errors.Is(err, unix.EDQUOT) }

// writeHeader writes this process's header. If the disk is full, the header is written
// later, with the first record that fits. Until then the journal can be read, and new
// sub-tasks are refused.
func (j *Journal) writeHeader() error {
	err := j.write(recHeader, j.header())
	if j.headerPending = full(err); j.headerPending {
		return nil
	}
	return err
}

func (j *Journal) header() record {
	return record{PID: j.pid, Start: j.start, Version: version, Boot: stage.BootID(), Up: int64(uptime())}
}

// load reads the records from j.size to the end of the file. The caller has locked it.
// An unreadable record marks the journal as damaged; the records before it are kept.
func (j *Journal) load() error {
	st, err := j.f.Stat()
	if err != nil {
		return fmt.Errorf("reading the journal: %w", err)
	}
	var head [9]byte
	torn := false
	for j.size < st.Size() {
		if _, err := j.f.ReadAt(head[:], j.size); err != nil {
			torn = true
			break
		}
		n := int64(binary.BigEndian.Uint32(head[:4]))
		if n > maxRecord || j.size+int64(len(head))+n > st.Size() {
			torn = true
			break
		}
		body := make([]byte, n)
		if _, err := j.f.ReadAt(body, j.size+int64(len(head))); err != nil && err != io.EOF {
			return fmt.Errorf("reading the journal: %w", err)
		}
		var r record
		if recordSum(recordKind(head[8]), body) != binary.BigEndian.Uint32(head[4:8]) || frame.Unmarshal(body, &r) != nil {
			torn = true
			break
		}
		if recordKind(head[8]) == recHeader {
			j.ownerPID, j.ownerTime = r.PID, r.Start
			j.shared = j.shared || r.PID != j.pid && stage.Alive(r.PID, r.Start)
		}
		j.replay(recordKind(head[8]), r, j.size, n+int64(len(head)))
		j.size += int64(len(head)) + n
	}
	if torn {
		return j.markDamaged()
	}
	return nil
}

// markDamaged cuts off the unreadable end of the file and appends a record that says so.
// Whoever reads the file later learns that records are missing.
func (j *Journal) markDamaged() error {
	j.damaged = true
	if err := j.f.Truncate(j.size); err != nil {
		return fmt.Errorf("repairing the journal: %w", err)
	}
	b, err := encodeRecord(nil, recDamaged, record{})
	if err == nil {
		_, err = j.f.Write(b)
	}
	if err != nil {
		_ = j.f.Truncate(j.size + 1) // one zero byte, which fits on a full disk: the next reader finds the damage again
		return fmt.Errorf("repairing the journal: %w", err)
	}
	j.size += int64(len(b))
	return nil
}

func (j *Journal) replay(k recordKind, r record, off, size int64) {
	e := j.entries[r.ID]
	switch k {
	case recStarted:
		e := &entry{state: wire.StateRunning, ownerPID: j.ownerPID, ownerTime: j.ownerTime}
		if r.PID != 0 { // two agents may write by turns
			e.ownerPID, e.ownerTime = r.PID, r.Start
		}
		j.entries[r.ID] = e
	case recForked:
		if e != nil {
			e.group, e.start = r.PID, r.Start
		}
	case recResult:
		if e != nil && e.state != wire.StateDone {
			e.state, e.off, e.size = wire.StateDone, off, size
			j.order = append(j.order, r.ID)
			j.live += size
		}
	case recDamaged:
		j.damaged = true
	case recWithdrawn, recAck:
		if e != nil {
			j.live -= e.size
			delete(j.entries, r.ID)
		}
	}
}

// recordSum is a record's CRC-32C.
func recordSum(k recordKind, body []byte) uint32 {
	return crc32.Update(crc32.Update(0, crcTable, []byte{byte(k)}), crcTable, body)
}

func encodeRecord(b []byte, k recordKind, r record) ([]byte, error) {
	body, err := frame.Marshal(&r)
	if err != nil {
		return b, fmt.Errorf("encoding a journal record: %w", err)
	}
	b = binary.BigEndian.AppendUint32(b, uint32(len(body)))
	b = binary.BigEndian.AppendUint32(b, recordSum(k, body))
	return append(append(b, byte(k)), body...), nil
}

// append writes a record, with the acknowledgements that wait in front of it, in one
// write. If only a part of that is written, it is cut off again. The caller holds mu,
// unless nobody else has j yet.
func (j *Journal) append(k recordKind, r record) error {
	defer j.lock()()
	return j.write(k, r)
}

// lock locks the file against the other agent that may write to it: one that replaces
// this agent, or one that was replaced and still finishes its sub-tasks.
func (j *Journal) lock() (unlock func()) {
	if j.f == nil {
		return func() {}
	}
	f := j.f
	for errors.Is(filelock.Lock(f), unix.EINTR) {
	}
	return func() { _ = filelock.Unlock(f) }
}

// catchUp reads what the other process wrote. The file is locked.
func (j *Journal) catchUp() error {
	if j.f == nil {
		return nil
	}
	st, err := j.f.Stat()
	if err != nil {
		return fmt.Errorf("reading the journal: %w", err)
	}
	if st.Size() == j.size {
		return nil
	}
	j.shared = true
	if st.Size() < j.size { // the other agent cut off a damaged end
		j.size, j.damaged = st.Size(), true
	}
	return j.load()
}

// write is append with the file locked.
func (j *Journal) write(k recordKind, r record) error {
	if j.f == nil {
		j.acks = nil
		return nil
	}
	var b []byte
	var err error
	again := k != recHeader && (j.headerPending || time.Since(j.headerWritten) >= headerEvery)
	if again {
		if b, err = encodeRecord(b, recHeader, j.header()); err != nil {
			return err
		}
	}
	for _, id := range j.acks {
		if b, err = encodeRecord(b, recAck, record{ID: id}); err != nil {
			return err
		}
	}
	if b, err = encodeRecord(b, k, r); err != nil {
		return err
	}
	if err := j.catchUp(); err != nil { // so that j.size is the end of the file
		return err
	}
	if _, err := j.f.Write(b); err != nil {
		_ = j.f.Truncate(j.size)
		return fmt.Errorf("writing the journal: %w", err)
	}
	j.acks, j.headerPending = nil, false
	if again || k == recHeader {
		j.headerWritten = time.Now()
	}
	j.size += int64(len(b))
	return nil
}

// Begin records that a sub-task starts. known is true if its id was seen before: then
// the sub-task must not run.
func (j *Journal) Begin(id wire.TaskID) (known bool, err error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.entries[id] != nil {
		return true, nil
	}
	defer j.lock()()
	if err := j.catchUp(); err != nil {
		return false, err
	}
	if j.entries[id] != nil { // the other agent has begun it meanwhile
		return true, nil
	}
	if err := j.write(recStarted, record{ID: id, PID: j.pid, Start: j.start}); err != nil {
		return false, err
	}
	j.entries[id] = &entry{state: wire.StateRunning, ownerPID: j.pid, ownerTime: j.start}
	return false, nil
}

// Forked records the process group of a running sub-task, best effort.
func (j *Journal) Forked(id wire.TaskID, group int) {
	start := stage.ProcessStart(group)
	j.mu.Lock()
	defer j.mu.Unlock()
	e := j.entries[id]
	if e == nil || e.state != wire.StateRunning {
		return
	}
	e.group, e.start = group, start
	_ = j.append(recForked, record{ID: id, PID: group, Start: start})
}

// Finish records the encoded outcome; when it cannot be written it is kept in
// memory.
func (j *Journal) Finish(id wire.TaskID, body []byte) {
	var sealed []byte
	if j.f != nil {
		sealed = j.seal(id, body)
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	e := j.entries[id]
	if e == nil {
		return
	}
	e.state = wire.StateDone
	j.order = append(j.order, id)
	if sealed == nil {
		e.body = bytes.Clone(body)
		return
	}
	before := j.size
	if err := j.append(recResult, record{ID: id, Sealed: sealed}); err != nil {
		e.body, e.size = bytes.Clone(body), int64(len(body))
	} else {
		e.off, e.size = before, j.size-before // with the acknowledgements in front of it
	}
	j.live += e.size
	j.dropOldest()
}

// dropOldest drops the oldest results while there are more than maxJournal bytes of them.
// They count as lost.
func (j *Journal) dropOldest() {
	for j.live > maxJournal && len(j.order) > 1 {
		id := j.order[0]
		j.order = j.order[1:]
		if e := j.entries[id]; e != nil && e.state == wire.StateDone {
			j.live -= e.size
			*e = entry{state: wire.StateLost}
		}
	}
}

// Withdraw records that a sub-task did nothing, so that its id may be sent again. If
// that cannot be written, only this process knows it; after a restart the sub-task
// counts as lost.
func (j *Journal) Withdraw(id wire.TaskID) {
	j.mu.Lock()
	defer j.mu.Unlock()
	_ = j.append(recWithdrawn, record{ID: id})
	delete(j.entries, id)
}

// Ack forgets a result that the controller has.
func (j *Journal) Ack(id wire.TaskID) {
	j.mu.Lock()
	defer j.mu.Unlock()
	e := j.entries[id]
	if e == nil || e.state == wire.StateRunning {
		return
	}
	j.live -= e.size
	delete(j.entries, id)
	j.acks = append(j.acks, id)
	for len(j.order) > 0 && j.entries[j.order[0]] == nil {
		j.order = j.order[1:]
	}
	if len(j.entries) == 0 {
		if j.f != nil && j.size > truncateAbove && !j.shared && !j.damaged {
			j.empty()
		}
	}
	j.compact()
}

// empty truncates the journal if nothing in it is needed: no sub-task runs, and no
// result waits to be fetched.
func (j *Journal) empty() {
	defer j.lock()()
	if j.catchUp() != nil || j.shared || len(j.entries) > 0 || j.f.Truncate(0) != nil {
		return
	}
	j.size, j.acks = 0, nil
	_ = j.writeHeader()
}

var errSealed = errors.New("the result is encrypted with another session's key")

// Result returns the encoded outcome of a done sub-task.
func (j *Journal) Result(id wire.TaskID) ([]byte, error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	e := j.entries[id]
	if e == nil || e.state != wire.StateDone {
		return nil, errors.New("no such result")
	}
	if e.body != nil {
		return e.body, nil
	}
	r, err := j.readResult(id, e)
	if err != nil {
		return nil, err
	}
	return j.open(id, r.Sealed)
}

// readResult reads the record of a result from the file.
func (j *Journal) readResult(id wire.TaskID, e *entry) (*record, error) {
	b := make([]byte, e.size)
	if _, err := j.f.ReadAt(b, e.off); err != nil {
		return nil, fmt.Errorf("reading the journal: %w", err)
	}
	for len(b) >= 9 { // acknowledgements may precede it
		n := int(binary.BigEndian.Uint32(b))
		if n < 0 || n > len(b)-9 {
			break
		}
		body := b[9 : 9+n]
		var r record
		if recordKind(b[8]) == recResult && recordSum(recResult, body) == binary.BigEndian.Uint32(b[4:]) && frame.Unmarshal(body, &r) == nil && r.ID == id {
			return &r, nil
		}
		b = b[9+n:]
	}
	return nil, errors.New("reading the journal: the result is damaged")
}

// State says what is known of a sub-task. One that began and has no result counts as
// running while the agent or the process group that runs it is alive, else as lost.
func (j *Journal) State(id wire.TaskID) wire.TaskState {
	j.mu.Lock()
	defer j.mu.Unlock()
	if st := j.stateNow(id); st != wire.StateLost {
		return st
	}
	// An older agent may have written the result and ended between the two checks.
	st := j.stateNow(id)
	if e := j.entries[id]; st == wire.StateLost && e != nil {
		*e = entry{state: wire.StateLost}
	}
	return st
}

// stateNow is what the journal says now of a sub-task. mu is held.
func (j *Journal) stateNow(id wire.TaskID) wire.TaskState {
	unlock := j.lock()
	_ = j.catchUp() // an older agent may still write here
	unlock()
	if j.afterRead != nil {
		j.afterRead()
	}
	e := j.entries[id]
	switch {
	case e == nil && j.damaged:
		return wire.StateLost
	case e == nil:
		return wire.StateUnknown
	case e.state != wire.StateRunning || e.ownerPID == j.pid && e.ownerTime == j.start:
		return e.state
	case stage.Alive(e.ownerPID, e.ownerTime):
		return e.state
	case e.group != 0 && stage.Alive(e.group, e.start):
		return wire.StateRunning
	}
	return wire.StateLost
}

// Close closes the file. It deletes the file if the session is over, or if nothing in it
// is needed. A damaged file is kept, since a sub-task that is not in it may have run all
// the same; so is one that another agent still writes to.
func (j *Journal) Close(over bool) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.f == nil {
		return
	}
	unlock := j.lock()
	caughtUp := j.catchUp() == nil
	if over || caughtUp && !j.shared && !j.damaged && len(j.entries) == 0 && sameFile(j.f, j.path) {
		_ = os.Remove(j.path)
	}
	unlock()
	_ = j.f.Close()
}
