package run

import (
	"cmp"
	"sync"

	"volant/controller/change"
)

// unwritable returns task.HostTask.Unwritable. Its first error is final. Otherwise some hosts would
// continue with the space that the removal of a failed journal has freed.
func unwritable(changes *change.Tracker, j *Journal) func() error {
	var mu sync.Mutex
	var first error
	return func() error {
		mu.Lock()
		defer mu.Unlock()
		if first == nil {
			first = cmp.Or(changes.Unwritable(), j.notCreated, j.w.Unwritable())
		}
		return first
	}
}
