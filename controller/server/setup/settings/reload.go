package settings

import (
	"cmp"
	"encoding/json"
	"reflect"
	"slices"

	"volant/internal/lazyregexp"
)

// reloadable are the keys that parts read through Current. All others need a restart.
var reloadable = []string{"projects", "secrets", "groups", "teams", "notify", "smtp", "prometheus", "retention", "max_concurrent_runs"}

// Reloaded prepares next to replace s. The keys that need a restart get their values from s, and
// restart lists those that differed. changed lists the other keys that differ.
func (s *Settings) Reloaded(next *Settings) (changed, restart []string, err error) {
	from, to := reflect.ValueOf(s).Elem(), reflect.ValueOf(next).Elem()
	for i := range from.NumField() {
		switch key := from.Type().Field(i).Tag.Get("yaml"); {
		case key == "" || sameValue(from.Field(i).Interface(), to.Field(i).Interface()):
		case slices.Contains(reloadable, key):
			changed = append(changed, key)
		default:
			restart = append(restart, key)
			to.Field(i).Set(from.Field(i))
		}
	}
	return changed, restart, next.checkDatabase() // which refers to secrets
}

// position matches the place in the file that some values have, in their JSON.
var position = lazyregexp.New(`"Line":\d+,"Column":\d+`)

// sameValue compares the values of a key, wherever in the file they are.
func sameValue(a, b any) bool {
	x, xerr := json.Marshal(a)
	y, yerr := json.Marshal(b)
	return xerr == nil && yerr == nil && position.ReplaceAllString(string(x), "") == position.ReplaceAllString(string(y), "")
}

// Current returns the settings that are in effect: those that Replace was last given, or s.
// They are never modified. An operation that reads several keys calls Current once.
func (s *Settings) Current() *Settings { return cmp.Or(s.replaced.Load(), s) }

// Replace makes Current return next. Call it on the settings that the server was opened with.
func (s *Settings) Replace(next *Settings) { s.replaced.Store(next) }
