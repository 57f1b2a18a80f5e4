package record

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"lukechampine.com/blake3"

	"volant/internal/atomicfile"
	"volant/internal/filelock"
)

// Limits of records that come from elsewhere.
const (
	maxPost     = maxSend + maxSegment
	maxRecord   = 2 << 30
	maxFactFile = 4 << 20
	maxFactText = 16 << 20 // the same, unpacked
	maxComing   = 500      // records that one sender sends at a time
	checkers    = 2        // requests whose lines are read at a time
	fromAfter   = ".from"  // follows the name of a record that was received: who sent it
)

// quiet is how long a record may receive no data before its run counts as interrupted. Senders wait a
// minute at most after an error.
const quiet = 3 * time.Minute

// Refused says why a record from elsewhere is not taken.
type Refused struct {
	Reason string
	// Size is how many bytes of the record are here, where others were expected to
	// follow; else -1.
	Size int64
}

// Error implements error.
func (r *Refused) Error() string { return r.Reason }

func refuse(format string, args ...any) error {
	return &Refused{Reason: fmt.Sprintf(format, args...), Size: -1}
}

// Receiver takes the records that a Sender sends. Several goroutines may use it.
type Receiver struct {
	dir Dir
	mu  sync.Mutex
	// incoming are the records that are still incomplete. Their files are locked, as by a run.
	incoming map[string]*incoming
	// checking has an element for each request whose lines are read.
	checking chan struct{}
	atOnce   int // bytes of lines that a request brings
}

type incoming struct {
	from  string
	mu    sync.Mutex // held while bytes are written
	f     *os.File
	timer *time.Timer
}

// NewReceiver makes a receiver for a directory of records.
func NewReceiver(dir Dir) *Receiver {
	return &Receiver{dir: dir, incoming: map[string]*incoming{}, checking: make(chan struct{}, checkers), atOnce: maxUnpacked}
}

// Take appends whole segments at an offset to the record of a run. from is the sender; no other may
// add to that record. It returns the stored size, which is less than was sent if that is very large,
// and the missing facts that the new lines name.
func (r *Receiver) Take(id, from string, offset int64, body io.Reader) (size int64, missing []string, err error) {
	if !idForm.MatchString(id) {
		return 0, nil, refuse("%q is not a valid run ID", clip(id))
	}
	b, err := io.ReadAll(io.LimitReader(body, maxPost+1))
	if err != nil {
		return 0, nil, fmt.Errorf("receiving a record: %w", err)
	}
	if len(b) > maxPost {
		return 0, nil, refuse("more than %d MB in one request", maxPost>>20)
	}
	c, err := r.open(id, from)
	if errors.Is(err, errOwn) && r.dir.has(id, offset, b) {
		return offset + int64(len(b)), nil, nil
	}
	if err != nil {
		return 0, nil, err
	}
	defer c.mu.Unlock()
	st, err := c.f.Stat()
	if err != nil {
		return 0, nil, fmt.Errorf("receiving a record: %w", err)
	}
	if st.Size() != offset {
		r.rest(id, c, false)
		return 0, nil, &Refused{Reason: fmt.Sprintf("the server has %d bytes of this record, not %d", st.Size(), offset), Size: st.Size()}
	}
	r.checking <- struct{}{}
	lines, err := checked(b, id, offset == 0, r.atOnce)
	<-r.checking
	b = b[:lines.bytes]
	if err == nil && offset+int64(len(b)) > maxRecord {
		err = refuse("the record exceeds %d MB", maxRecord>>20)
	}
	if err != nil {
		if offset == 0 { // nothing of it stays
			_ = os.Remove(r.dir.Path(id))
			_ = os.Remove(r.dir.Path(id) + fromAfter)
		}
		r.rest(id, c, offset == 0)
		return 0, nil, err
	}
	if _, err := c.f.WriteAt(b, offset); err != nil {
		err = errors.Join(fmt.Errorf("receiving a record: %w", err), c.f.Truncate(offset)) // never a part of a segment
		r.rest(id, c, false)
		return 0, nil, err
	}
	for _, name := range lines.facts {
		if _, err := os.Stat(r.dir.factsPath(name)); errors.Is(err, fs.ErrNotExist) && len(missing) < maxFacts {
			missing = append(missing, name)
		}
	}
	r.rest(id, c, lines.whole)
	return offset + int64(len(b)), missing, nil
}

// errOwn is the error for a record that was written here, or imported.
var errOwn = refuse("the server has a different record with this ID")

// has reports whether a record has these bytes.
func (d Dir) has(id string, offset int64, b []byte) bool {
	f, err := os.Open(d.Path(id))
	if err != nil {
		return false
	}
	defer f.Close() //nolint:errcheck // only read
	had := make([]byte, len(b))
	_, err = f.ReadAt(had, offset)
	return err == nil && bytes.Equal(had, b)
}

// open finds or opens the file of a record, locks it and returns with c.mu held.
func (r *Receiver) open(id, from string) (*incoming, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	path := r.dir.Path(id)
	owner, err := os.ReadFile(path + fromAfter)
	_, there := os.Stat(path)
	switch {
	case err == nil && string(owner) != from:
		return nil, refuse("this record was sent by another user")
	case errors.Is(err, fs.ErrNotExist) && there == nil:
		return nil, errOwn
	case errors.Is(err, fs.ErrNotExist):
		if err = os.MkdirAll(string(r.dir), 0o700); err == nil {
			err = atomicfile.Replace(path+fromAfter, []byte(from), 0o600) // an empty one would be of somebody else
		}
		if err != nil {
			return nil, fmt.Errorf("receiving a record: %w", err)
		}
	case err != nil:
		return nil, fmt.Errorf("receiving a record: %w", err)
	}
	c := r.incoming[id]
	if c == nil {
		n := 0
		for _, other := range r.incoming {
			if other.from == from {
				n++
			}
		}
		if n >= maxComing {
			return nil, fmt.Errorf("%s is already sending %d records", from, n)
		}
		f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o600)
		if err != nil {
			return nil, fmt.Errorf("receiving a record: %w", err)
		}
		if err := filelock.Hold(f); err != nil {
			return nil, errors.Join(fmt.Errorf("receiving a record: %w", err), f.Close())
		}
		c = &incoming{from: from, f: f}
		r.incoming[id] = c
	}
	if !c.mu.TryLock() {
		return nil, errors.New("another request is appending to this record")
	}
	if c.timer != nil {
		c.timer.Stop()
	}
	return c, nil
}

// rest ends a request. A complete record is closed now, and others after an idle timeout.
func (r *Receiver) rest(id string, c *incoming, over bool) {
	if over {
		r.close(id, c)
		return
	}
	c.timer = time.AfterFunc(quiet, func() {
		if c.mu.TryLock() {
			r.close(id, c)
			c.mu.Unlock()
		}
	})
}

// close releases the lock on a record. c.mu is held. r.mu is not, and its holder never waits for a
// c.mu.
func (r *Receiver) close(id string, c *incoming) {
	_ = c.f.Close()
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.incoming[id] == c {
		delete(r.incoming, id)
	}
}

// Close stops receiving. Another receiver can continue incomplete records.
func (r *Receiver) Close() {
	r.mu.Lock()
	all := maps.Clone(r.incoming)
	r.mu.Unlock()
	for id, c := range all {
		c.mu.Lock()
		if c.timer != nil {
			c.timer.Stop()
		}
		r.close(id, c)
		c.mu.Unlock()
	}
}

// TakeFacts stores facts that a record names. Their name is their digest, so a sender cannot
// substitute those of another host.
func (r *Receiver) TakeFacts(name string, body io.Reader) error {
	b, err := io.ReadAll(io.LimitReader(body, maxFactFile+1))
	if err != nil {
		return fmt.Errorf("receiving facts: %w", err)
	}
	if err := CheckFacts(name, b); err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(r.dir.factsPath(name)), 0o700); err != nil {
		return fmt.Errorf("receiving facts: %w", err)
	}
	return atomicfile.Replace(r.dir.factsPath(name), b, 0o600)
}

// CheckFacts refuses a file of facts that is too large, damaged or of another name.
func CheckFacts(name string, b []byte) error {
	if !factsForm.MatchString(name) {
		return refuse("%q is not a valid facts ID", clip(name))
	}
	if len(b) > maxFactFile {
		return refuse("the facts exceed %d MB", maxFactFile>>20)
	}
	dec, err := theDecoder()
	if err != nil {
		return err
	}
	text, err := dec.DecodeAll(b, nil)
	if err != nil {
		return refuse("these facts are damaged: %s", err)
	}
	if len(text) > maxFactText {
		return refuse("the facts exceed %d MB", maxFactText>>20)
	}
	if sum := blake3.Sum256(text); fmt.Sprintf("%x", sum[:16]) != name {
		return refuse("these facts do not match their ID")
	}
	return nil
}

// From returns the sender of a record, or "" for one that was written here or imported.
func (d Dir) From(id string) string {
	b, err := os.ReadFile(d.Path(id) + fromAfter)
	if err != nil {
		return ""
	}
	return strings.TrimSpace(string(b))
}
