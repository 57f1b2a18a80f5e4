package services

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"volant/hostagent/dbus"
	"volant/hostagent/modules/native"
)

// answer is the file for the output of a unit with these properties. Of a counter it only
// matters whether it is set.
func (k shownKey) answer(cache string, p dbus.Properties) native.UnitAnswer {
	state := fmt.Appendf(nil, "%q", k)
	for _, name := range slices.Sorted(maps.Keys(p)) {
		v := p[name]
		if _, set := Counted(v); set && counters[name] {
			v = ""
		}
		state = fmt.Appendf(state, "%s %d %s", name, len(v), v)
	}
	return native.NewUnitAnswer(cache, "show "+k.unit, string(state))
}

// loadShown returns the output that an earlier process saved, or nil.
func loadShown(cache string, k shownKey, now dbus.Properties) *shownUnit {
	text, ok := k.answer(cache, now).Load()
	if !ok {
		return nil
	}
	s := &shownUnit{properties: maps.Clone(now), lines: strings.Split(text, "\n")}
	for name := range counters {
		if _, set := Counted(now[name]); set {
			s.properties[name] = "" // the text has an older value
		}
	}
	return s
}
