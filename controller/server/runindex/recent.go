package runindex

import (
	"slices"
	"sync"
)

// Recent is a small cache of the items that were used last. The zero value is ready.
type Recent[T any] struct {
	mu   sync.Mutex
	list []T // the latest first
}

// Find returns the item that matches, which becomes the latest.
func (c *Recent[T]) Find(match func(T) bool) (item T, found bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	i := slices.IndexFunc(c.list, match)
	if i < 0 {
		return item, false
	}
	item = c.list[i]
	c.list = slices.Insert(slices.Delete(c.list, i, i+1), 0, item)
	return item, true
}

// Add adds an item and keeps at most limit. drop is asked about each earlier item, the latest first.
func (c *Recent[T]) Add(item T, limit int, drop func(T) bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	earlier := slices.DeleteFunc(c.list, drop)
	c.list = append([]T{item}, earlier[:min(len(earlier), limit-1)]...)
}
