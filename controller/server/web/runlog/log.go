// Package runlog turns the record of a run into a log that is folded by play and task.
//
// A record can hold hundreds of megabytes of results, so it is read in two steps. A Cache scans it
// once, without parsing results, and notes where the lines of each Fold are. Log.Page then parses
// the lines of the folds that it shows, within a budget.
//
// Package ui renders the result. This package imports no other package of the server and knows
// nothing about users, so its caller must check that the record may be viewed.
package runlog

import (
	"io/fs"
	"os"
	"slices"
	"sync"

	"github.com/hashicorp/golang-lru/v2/simplelru"

	"volant/controller/report/record"
)

// Rescued is the outcome of a failure that a rescue section handled. Records do not have it.
const Rescued = 'r'

// Kind is the type of a Fold.
type Kind string

// The kinds of folds.
const (
	Start Kind = "start" // messages before the first play
	Play  Kind = "play"
	Task  Kind = "task"
	Recap Kind = "recap"
	Error Kind = "error" // that ended the run
)

// Fold is a part of a log.
type Fold struct {
	ID       string // stays the same while the run goes on; "t7" for task 7 of the report, "t7r1" if that handler runs again
	Kind     Kind
	Name     string
	Path     string // FILE:LINE, as recorded
	Handler  bool
	Check    bool
	At, Wall int64 // milliseconds since the start of the run, and its duration
	Lines    int   // of the record; it grows when the fold changes
	Warnings bool

	play     int // index of the fold of its play, or -1
	number   int // of its task in the report
	repeats  int // earlier runs of the handler in its play
	task     *record.Task
	hosts    []string
	outcomes []byte    // by hosts
	items    [128]bool // outcomes of loop items
	output   bool      // it has something to read although nothing changed
	spans    []span
	bytes    int
}

// span is a range of whole lines in a decompressed segment.
type span struct {
	segment  int64
	from, to int32
}

// Log is the outline of a record at one moment. It does not change.
type Log struct {
	*record.Summary
	Folds   []Fold
	Paths   Paths
	Cut     bool  // the record has more than an outline may hold
	Expired bool  // retention has removed the results
	Damage  error // why the rest of the record cannot be read
	// Report is nil while the run goes on. Its changes have no diffs.
	Report *record.Report

	results, bytes int // of Result lines
}

// Large reports whether parsing all results would take too long for a page.
func (l *Log) Large() bool { return l.results > 10_000 || l.bytes > 8<<20 }

// Cache keeps the outlines of the records that were read last. It is safe for concurrent use.
type Cache struct {
	mu     sync.Mutex
	byPath *simplelru.LRU[string, *cached]
}

type cached struct {
	weight int // guarded by Cache.mu

	mu      sync.Mutex
	file    fs.FileInfo
	scanner *scanner // nil once the run has ended
	log     *Log
}

const (
	keptLogs   = 32
	keptWeight = 64 << 20
)

// Open returns the outline of a record. Of a run in progress it reads only the new lines.
// The caller has checked that the user may view the run.
func (c *Cache) Open(s *record.Summary) (*Log, error) {
	e := c.entry(s.Path)
	e.mu.Lock()
	defer e.mu.Unlock()
	r, err := record.Open(s.Path)
	if err != nil {
		return nil, err
	}
	defer r.Close() //nolint:errcheck // only read
	file, err := r.Stat()
	if err != nil {
		return nil, err
	}
	same := e.log != nil && os.SameFile(e.file, file) && e.log.Damage == nil
	if same && e.file.Size() == file.Size() && e.log.State == s.State {
		return e.log, nil
	}
	if !same || e.scanner == nil || file.Size() < e.file.Size() {
		e.scanner = newScanner(s)
	}
	damage := e.scanner.scan(r)
	e.file, e.log = file, e.scanner.snapshot(s)
	e.log.Damage, e.log.Expired = damage, file.Mode().Perm() == record.StrippedMode
	c.trim(e, e.scanner.weight+e.scanner.report.Report().Weight)
	if s.State != record.StateRunning {
		e.scanner = nil
	}
	return e.log, nil
}

func (c *Cache) entry(path string) *cached {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.byPath == nil {
		c.byPath, _ = simplelru.NewLRU[string, *cached](keptLogs, nil) // the size is positive
	}
	e, ok := c.byPath.Get(path)
	if !ok {
		e = &cached{}
		c.byPath.Add(path, e)
	}
	return e
}

func (c *Cache) trim(e *cached, weight int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	e.weight = weight
	sum := 0
	for _, kept := range slices.Backward(c.byPath.Values()) { // the latest first
		if sum > keptWeight {
			c.byPath.RemoveOldest()
		}
		sum += kept.weight
	}
}
