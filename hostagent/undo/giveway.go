package undo

import (
	"cmp"
	"path/filepath"
	"slices"

	"volant/hostagent/undo/space"
	"volant/wire"
)

// Yield makes room for what a sub-task may write, until stop is called. s may be nil.
func (s *Store) Yield(task *wire.Task) (stop func()) {
	if s == nil {
		return func() {}
	}
	return s.space.Watch(task, s.GiveWay)
}

// GiveWay removes data if the store's file system is short of space for a demand. Root does so in the stores
// of all users. It returns the free bytes, or space.Idle if there is nothing more to remove. s may be nil.
func (s *Store) GiveWay(demand space.Demand) (free int64) {
	if s == nil {
		return space.Idle
	}
	disk := space.Stat(s.path, filepath.Dir(s.path))
	if disk.Size == 0 {
		return space.Idle
	}
	if !disk.Short(demand) {
		return disk.Free
	}
	reports := Job{Demand: demand}.Run(s.path)
	if slices.ContainsFunc(reports, func(r Report) bool { return r.Left.Content+r.Left.Logs > space.Negligible }) {
		return disk.Free
	}
	return space.Idle
}

// giveWay removes data until the store is within its share of the file system, and returns what could
// still be removed. The caller holds the lock.
func (d *directory) giveWay(demand space.Demand) (left space.Usage) {
	var victims []victim
	for _, r := range d.runs() {
		if d.pinned(r) {
			continue
		}
		for _, c := range r.contents {
			victims, left.Content = append(victims, victim{listed: c, run: r}), left.Content+c.size
		}
		victims, left.Logs = append(victims, victim{listed: r.listed, run: r, log: true}), left.Logs+r.size
	}
	slices.SortStableFunc(victims, func(a, b victim) int { return cmp.Compare(b.weight(), a.weight()) })
	disk := space.Fstat(d.fd) // some file systems report freed space late, so it is not measured again
	for _, v := range victims {
		content, logs := disk.Excess(demand, left)
		if !content {
			break
		}
		if v.log && !logs {
			continue
		}
		if v.log {
			left.Logs -= v.size
		} else {
			left.Content -= v.size
		}
		if _, read := d.use(v.run); !read && d.evict(v) {
			disk.Free += v.size
		}
	}
	return left
}

// weight orders victims on a full disk: large content files, large logs, which 0.3.0 and large trees
// leave, other content files, and then the other logs by their age.
func (v victim) weight() int64 {
	switch {
	case !v.log:
		return v.size
	case v.size > 2*space.Negligible:
		return v.size / 64
	}
	return 0
}
