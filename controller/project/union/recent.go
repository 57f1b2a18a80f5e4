package union

import (
	"slices"
	"sync"
	"time"
)

// recent caches resolved names for routingFor. Every host asks for the same ones, and resolving one
// searches the directories of collections.
type recent[T any] struct {
	answers sync.Map // name -> *recentAnswer[T]
}

type recentAnswer[T any] struct {
	scope Scope
	value T
	when  time.Time
}

// get returns the recent answer for a name in that scope, or else that of find. Errors are not
// remembered.
func (r *recent[T]) get(name string, scope Scope, find func(string, Scope) (T, error)) (T, error) {
	known, _ := r.answers.Load(name)
	if a, ok := known.(*recentAnswer[T]); ok && a.scope.equal(scope) && time.Since(a.when) < routingFor {
		return a.value, nil
	}
	v, err := find(name, scope)
	if err == nil {
		r.answers.Store(name, &recentAnswer[T]{scope, v, time.Now()})
	}
	return v, err
}

func (s Scope) equal(o Scope) bool {
	return slices.Equal(s.Collections, o.Collections) && slices.Equal(s.Library, o.Library) && slices.Equal(s.ModuleUtils, o.ModuleUtils)
}
