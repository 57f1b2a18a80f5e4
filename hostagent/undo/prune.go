package undo

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"volant/hostagent/undo/space"
)

// largeContent is the size from which a content file is removed before older ones.
const largeContent = 1 << 20

var errDiskFull = errors.New("the disk of the undo store is almost full")

func errTooLarge(limit int64) error {
	return fmt.Errorf("the undo store would exceed undo_max_size (%d bytes)", limit)
}

// margin is what a write must leave free. With the zero value, it may use everything.
type margin struct {
	content  bool  // old content leaves room for the records of the run, and for other users of the disk
	separate bool  // it goes into a content file, and does not displace small changes
	urgent   bool  // an undo saves it, so a little of it may use that room
	store    int64 // bytes for the end of the sub-task
	disk     int64 // bytes that the sub-task is about to write
}

// reserve makes room for n bytes of old content.
func (l *runLog) reserve(n int64, m margin) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.file == nil {
		return errRemoved
	}
	defer l.dir.lock()()
	return l.admit(n, m)
}

// admit removes older data until n more bytes fit. It removes none for what cannot fit. The caller holds both locks.
func (l *runLog) admit(n int64, m margin) error {
	if m.urgent && !m.separate && l.size < space.Negligible {
		m.content = false
	}

	need := n + m.store
	if m.content {
		need += l.maxBytes / 16
	}
	if l.size+need > l.maxBytes {
		return errTooLarge(l.maxBytes)
	}
	if demand := space.Demand(n + m.disk); m.content && space.Fstat(l.dir.fd).Short(demand) {
		if !m.separate {
			l.dir.giveWay(demand)
		}
		if space.Fstat(l.dir.fd).Short(demand) {
			return errDiskFull
		}
	}
	// Other runs may be growing, too.
	if l.others+l.size+need > l.maxBytes || l.grown > l.maxBytes/64 {
		l.count(need, m.separate)
	}
	if l.others+l.size+need > l.maxBytes {
		return errTooLarge(l.maxBytes)
	}
	return nil
}

// count measures the store, after removing what is too old or in the way of need bytes. Each run
// has its own maximum age, and shares its size limit with the runs that have the same one, so the
// settings of one project do not remove the data of another.
func (l *runLog) count(need int64, separate bool) {
	runs := slices.DeleteFunc(l.dir.runs(), func(r *storedRun) bool {
		if r.name == l.name {
			r.size = 0 // l.size has it
			return false
		}
		age := time.Since(r.modified)
		if age <= l.maxAge { // Expire finds those with a lower limit
			return false
		}
		maxAge, _ := l.dir.limits(r)
		return age > maxAge && l.dir.expire(r)
	})
	l.others, l.unrelated, l.grown = totalOf(runs), 0, 0
	if l.others+l.size+need <= l.maxBytes {
		return
	}
	runs = slices.DeleteFunc(runs, func(r *storedRun) bool {
		_, maxBytes := l.dir.limits(r)
		return r.name != l.name && maxBytes != l.maxBytes
	})
	l.others, l.unrelated = totalOf(runs), l.others-totalOf(runs)
	for _, v := range choose(l.victims(runs, separate), l.others+l.size+need-l.maxBytes) {
		if l.dir.evict(v) {
			l.others -= v.size
		}
	}
}

func totalOf(runs []*storedRun) (size int64) {
	for _, r := range runs {
		size += r.total()
	}
	return size
}

// victim is a content file or a log that may be removed.
type victim struct {
	listed
	run *storedRun
	log bool
}

func (d *directory) evict(v victim) bool {
	if v.log {
		return d.expire(v.run)
	}
	return d.removeContent(v.name)
}

// victims returns what may make room within the size limit, in that order: large content files,
// other content files, and logs. For a content file, logs keep half of the limit, and the run keeps its own data.
func (l *runLog) victims(runs []*storedRun, separate bool) []victim {
	var large, small, logs []victim
	var inLogs int64
	for _, r := range runs {
		inLogs += r.size
	}
	for _, r := range runs {
		open, read := l.dir.use(r)
		own := r.name == l.name
		if read || own && separate || !own && open || l.dir.pinned(r) {
			continue
		}
		for _, c := range r.contents {
			if c.size >= largeContent {
				large = append(large, victim{listed: c, run: r})
			} else {
				small = append(small, victim{listed: c, run: r})
			}
		}
		if !own && (!separate || inLogs > l.maxBytes/2) {
			logs, inLogs = append(logs, victim{listed: r.listed, run: r, log: true}), inLogs-r.size
		}
	}
	return slices.Concat(large, small, logs)
}

// choose returns the first victims that free excess bytes, or none if all would not. It spares the
// small content files that the larger ones make unnecessary.
func choose(victims []victim, excess int64) []victim {
	n := 0
	for ; n < len(victims) && excess > 0; n++ {
		excess -= victims[n].size
	}
	if excess > 0 || n == 0 {
		return nil
	}
	chosen := victims[:n]
	if chosen[n-1].log { // a log takes its content files with it
		return chosen
	}
	slices.SortStableFunc(chosen, func(a, b victim) int { return cmp.Compare(a.size, b.size) })
	for excess+chosen[0].size <= 0 {
		excess, chosen = excess+chosen[0].size, chosen[1:]
	}
	return chosen
}
