package usererr

import "errors"

// Rewrite returns err with f applied to each message, hint and excerpt. It does not change err.
func Rewrite(err error, f func(string) string) error { return rewrite(err, f, 0) }

func rewrite(err error, f func(string) string, depth int) error {
	if err == nil || depth > maxDepth {
		return err
	}
	e, ok := err.(*Error) //nolint:errorlint // this link only
	if !ok {
		if text := f(err.Error()); text != err.Error() {
			return errors.New(text)
		}
		return err
	}
	out := *e
	out.Msg, out.Help, out.Excerpt, out.Cause = f(e.Msg), f(e.Help), f(e.Excerpt), rewrite(e.Cause, f, depth+1)
	out.Parts = nil
	for _, part := range e.Parts {
		out.Parts = append(out.Parts, rewrite(part, f, depth+1))
	}
	return &out
}

// HidesSource reports whether e is shown without the lines around its origin.
func (e *Error) HidesSource() bool { return e.Redacted || confidential(e, 0) }

// confidential reports whether err, one of its causes or one of its parts is Confidential.
func confidential(err error, depth int) bool {
	for ; err != nil && depth <= 4*maxDepth; err, depth = errors.Unwrap(err), depth+1 {
		e, ok := err.(*Error) //nolint:errorlint // every link is looked at
		if !ok {
			continue
		}
		if e.Confidential {
			return true
		}
		for _, part := range e.Parts {
			if confidential(part, depth+1) {
				return true
			}
		}
	}
	return false
}
