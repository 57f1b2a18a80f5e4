package core

import (
	"maps"
	"sync"

	"volant/controller/server/model"
)

// Local holds what only this server knows about open requests. The zero value is ready.
type Local[T any] struct {
	mu     sync.Mutex
	values map[int64]*T
}

// Get returns a copy of the value of a request.
func (l *Local[T]) Get(q *model.Request) (value T) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if v := l.values[q.ID]; v != nil {
		value = *v
	}
	return value
}

// Update changes the value of a request under the lock.
func (l *Local[T]) Update(q *model.Request, change func(*T)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.values == nil {
		l.values = map[int64]*T{}
	}
	if l.values[q.ID] == nil {
		l.values[q.ID] = new(T)
	}
	change(l.values[q.ID])
}

// Prune drops the values of all requests but the open ones. If drop is not nil, it may keep others.
func (l *Local[T]) Prune(open []*model.Request, drop func(*T) bool) {
	keep := make(map[int64]bool, len(open))
	for _, q := range open {
		keep[q.ID] = true
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	maps.DeleteFunc(l.values, func(id int64, v *T) bool { return !keep[id] && (drop == nil || drop(v)) })
}
