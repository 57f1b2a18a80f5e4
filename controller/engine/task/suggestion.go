package task

import (
	"errors"
	"strings"
	"sync"

	"volant/controller/project/lang/playbook"
	"volant/controller/project/lang/template"
	"volant/controller/project/usererr"
	"volant/internal/lazyregexp"
	"volant/internal/py/value"
)

// maxMistakes bounds the mistakes for which a run searches similar names.
const maxMistakes = 100

var (
	// unknownPlugin matches the message about a filter or test that does not exist.
	unknownPlugin = lazyregexp.New(`No (filter|test) named '([\w.]+)'`)
	// plainName matches the keys that may be suggested. Other keys are more likely data than names.
	plainName = lazyregexp.New(`^[\w.-]+$`)
)

// suggestions remembers the suggestion for each mistake, so that only one host searches for it.
type suggestions struct {
	mu    sync.Mutex // guards found
	found map[mistake]usererr.Suggestion
}

// mistake is an unknown name at one place.
type mistake struct {
	name string
	pos  value.Pos
}

func (s *suggestions) get(m mistake, search func() usererr.Suggestion) usererr.Suggestion {
	s.mu.Lock()
	defer s.mu.Unlock()
	found, known := s.found[m]
	if known || len(s.found) >= maxMistakes {
		return found
	}
	if s.found == nil {
		s.found = map[mistake]usererr.Suggestion{}
	}
	s.found[m] = search()
	return s.found[m]
}

// failedItem suggests the intended name when an item fails at a misspelled one.
type failedItem struct{ *item }

// addSuggestion adds a suggestion to the error of an item that failed at a misspelled name.
func (it failedItem) addSuggestion() {
	if it.out.Err == nil || it.out.Shown.NoLog {
		return
	}
	shown, ok := it.out.Err.(*usererr.Error) //nolint:errorlint // the outermost link is copied
	if !ok {
		return
	}
	cause := it.out.Err
	if it.conditionErr != nil {
		cause = it.conditionErr
	}
	s := it.suggestion(cause)
	if s.Meant == "" || it.runner.opt.Masker.ForAll().MaskField(s.Meant) != s.Meant {
		return
	}
	withSuggestion := *shown
	it.out.Err = withSuggestion.WithSuggestion(s)
}

// suggestion returns the suggestion for the unknown name that err is about.
func (it failedItem) suggestion(err error) usererr.Suggestion {
	for ; err != nil; err = errors.Unwrap(err) {
		e, ok := err.(*usererr.Error) //nolint:errorlint // every link is looked at
		if !ok {
			continue
		}
		if u := e.Undefined; u != nil {
			return it.runner.suggestions.get(mistake{u.Name, u.Pos}, func() usererr.Suggestion {
				return usererr.Suggest(u.Name, it.alternatives(u))
			})
		}
		if e.Kind != usererr.Template { // the text of another kind may come from a host
			continue
		}
		if m := unknownPlugin.FindStringSubmatch(usererr.Brief(e)); m != nil {
			return it.runner.suggestions.get(mistake{m[2], e.Pos}, func() usererr.Suggestion {
				return template.SuggestPlugin(m[1], m[2])
			})
		}
	}
	return usererr.Suggestion{}
}

// alternatives returns the names that are defined where u is not.
func (it failedItem) alternatives(u *value.Undefined) []string {
	if strings.HasSuffix(u.Hint, "' is undefined") {
		return it.vars.PeekNames()
	}
	var keys []string
	for key := range u.In.All() {
		if name, ok := value.Text(key); ok && plainName.MatchString(name) {
			keys = append(keys, name)
		}
	}
	return keys
}

// unresolved is the error of an action whose name is known only when its task runs.
func (it failedItem) unresolved() *usererr.Error {
	err := usererr.New(usererr.Generic, value.Pos{}, "Cannot resolve '%s' to an action or module.", it.action)
	// A name that a template gave may be secret, and a task without its keywords may have no_log.
	if playbook.MaybeTemplate(it.Task.Action) || it.keywords == nil || it.keywords.noLog {
		return err
	}
	return err.WithSuggestion(it.runner.suggestions.get(mistake{it.action, it.Task.Pos}, func() usererr.Suggestion {
		return it.runner.opt.Loader.SuggestAction(it.action, it.collections())
	}))
}
