package pyshim

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"volant/internal/fileid"
)

const maxAnswers = 64

var errUserCode = errors.New("the version manager runs hooks")

// Cache remembers what shims start. It is kept in memory only, because variables may be secret.
// It is safe for concurrent use.
type Cache struct {
	lock    chan struct{} // guards answers, and makes concurrent tasks share one probe
	answers map[string]answer
}

type answer struct {
	files  map[string]fileid.ID
	python *Python
	err    error
}

// NewCache returns an empty cache.
func NewCache() *Cache {
	return &Cache{lock: make(chan struct{}, 1), answers: map[string]answer{}}
}

// Resolve returns the Python that can be started in place of a shim. The caller must not modify
// it. After an error, only the shim itself gives the right result.
func (c *Cache) Resolve(ctx context.Context, shim *Shim, dir string, environ []string) (*Python, error) {
	select {
	case c.lock <- struct{}{}:
		defer func() { <-c.lock }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}

	in := shim.inputs(dir, variables(environ))
	if in.userCode {
		return nil, errUserCode
	}

	// The probe gets only the variables of the key, so the answer cannot depend on others.
	environ = slices.DeleteFunc(slices.Clone(environ), func(variable string) bool { return !shim.reads(variable) })
	key := strings.Join(append([]string{shim.path, dir}, environ...), "\x00")
	if known, ok := c.answers[key]; ok && maps.Equal(known.files, in.files) {
		return known.python, known.err
	}

	python, err := shim.Probe(ctx, dir, environ)
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	if len(c.answers) >= maxAnswers {
		clear(c.answers)
	}
	c.answers[key] = answer{files: in.files, python: python, err: err}
	return python, err
}
