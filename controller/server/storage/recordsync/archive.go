package recordsync

import (
	"context"
	"errors"
	"hash/crc32"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/storage/datadir"
	"volant/controller/server/storage/store"
)

// Topics of notifications.
const (
	topicChanged = "records"
	topicDue     = "records to index"
	topicRemoved = "records removed"
)

// ErrUnusable means that a file cannot be stored, now or later.
var ErrUnusable = errors.New("the record cannot be stored")

// Archive holds the records of all servers, as one server sees them. It is safe for concurrent use.
type Archive struct {
	// Lease is how long a record counts as running after its server last renewed it.
	Lease time.Duration
	// CacheSize is how many bytes the copies of finished runs may take.
	CacheSize int64
	// Changed is called when the copy of a running record has grown or ended. It may be nil.
	Changed func(dir record.Dir, id string)

	db         *store.DB
	own, cache record.Dir
	emptyCache func() error
	locks      [64]sync.Mutex // by the name of the run
	writers    chan struct{}  // has an element for each transaction; leases need connections too
	checkers   chan struct{}  // has an element for each received piece that is checked
	grown      chan struct{}  // holds one when a tracked record has new bytes

	mu      sync.Mutex
	copies  map[string]*cached
	tracked map[string]bool // records that processes here write; true: there is something to upload
}

// New returns the archive of a server whose runs write to a directory. The cache is next to it.
func New(db *store.DB, own record.Dir) *Archive {
	cache := filepath.Join(filepath.Dir(string(own)), datadir.RecordCache)
	return &Archive{
		Lease: 8 * time.Second, CacheSize: 256 << 20, db: db, own: own, cache: record.Dir(cache),
		emptyCache: sync.OnceValue(func() error { return os.RemoveAll(cache) }),
		writers:    make(chan struct{}, 2), checkers: make(chan struct{}, 2), grown: make(chan struct{}, 1),
		copies: map[string]*cached{}, tracked: map[string]bool{},
	}
}

// Location is where a record can be read.
type Location struct {
	Dir      record.Dir
	Running  bool
	Revision int64 // see store.Tx.MarkRecordIndexed
}

// Locate returns the directory that has a record as the database has it. It uploads or
// downloads what is missing. The error is fs.ErrNotExist if there is no such run.
func (a *Archive) Locate(ctx context.Context, id string) (Location, error) {
	if !validName(id) {
		return Location{}, fs.ErrNotExist
	}
	defer a.lock(id)()
	at, err := a.locate(ctx, id)
	if errors.Is(err, errReplaced) {
		return a.locate(ctx, id)
	}
	return at, err
}

func (a *Archive) locate(ctx context.Context, id string) (Location, error) {
	e, current, err := a.upload(ctx, id)
	if err != nil {
		return Location{}, err
	}
	if !e.Exists() {
		return Location{}, errors.Join(fs.ErrNotExist, a.drop(id))
	}
	if current {
		return Location{a.own, e.State == store.RecordOpen, e.Revision}, a.drop(id)
	}
	return Location{a.cache, e.State == store.RecordOpen, e.Revision}, a.download(ctx, e)
}

// Dir is Locate for readers. Without the database, it falls back on what this server has.
func (a *Archive) Dir(ctx context.Context, id string) (record.Dir, error) {
	at, err := a.Locate(ctx, id)
	if err == nil || errors.Is(err, fs.ErrNotExist) {
		return at.Dir, err
	}
	if _, missing := os.Stat(a.own.Path(id)); missing == nil {
		return a.own, nil
	}
	if a.copyOf(id) != nil {
		return a.cache, nil
	}
	return "", err
}

// validName refuses what cannot be the name of a file in a directory of records.
func validName(id string) bool {
	return id != "" && len(id) <= 200 && !strings.Contains(id, "/") && id == store.CleanText(id)
}

// lock lets one goroutine at a time work on a record.
func (a *Archive) lock(id string) (unlock func()) {
	l := &a.locks[crc32.ChecksumIEEE([]byte(id))%uint32(len(a.locks))]
	l.Lock()
	return l.Unlock
}

// write runs a transaction that locks the rows it changes.
func (a *Archive) write(ctx context.Context, do func(tx *store.Tx) error) error {
	select {
	case a.writers <- struct{}{}:
		defer func() { <-a.writers }()
	case <-ctx.Done():
		return ctx.Err()
	}
	return a.db.UpdateUnlocked(ctx, do)
}
