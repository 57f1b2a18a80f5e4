package settings

import "cmp"

// Current returns the settings that are in effect: those that Replace was last given, or s.
// They are never modified. An operation that reads several keys calls Current once.
func (s *Settings) Current() *Settings { return cmp.Or(s.replaced.Load(), s) }

// Replace makes Current return next. Call it on the settings that the server was opened with.
func (s *Settings) Replace(next *Settings) { s.replaced.Store(next) }
