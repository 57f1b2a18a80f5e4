package plugins

import (
	"testing"

	"volant/controller/project/usererr"
	"volant/controller/report/events"
	"volant/internal/py/value"
)

// TestDeprecationKeepsItsSource: a deprecation keeps the collection, version or date that its
// plugin gave.
func TestDeprecationKeepsItsSource(t *testing.T) {
	for want, frame := range map[string]*value.Dict{
		"Gone. This feature will be removed from collection 'a.b' version 2.0.0.":                         value.DictOf("version", "2.0.0", "collection", "a.b"),
		"Gone. This feature will be removed from collection 'a.b' in a release after 2027-01-01.":         value.DictOf("date", "2027-01-01", "collection", "a.b"),
		"Gone. This feature will be removed from lookup plugin 'seek' in collection 'a.b' version 2.0.0.": value.DictOf("version", "2.0.0", "collection", "a.b", "plugin", "seek", "type", "lookup"),
		"Gone. This feature will be removed from ansible-core version 2.23.":                              value.DictOf("version", "2.23", "collection", "ansible.builtin"),
		"Gone. This feature will be removed in the future.":                                               value.DictOf("version", "2.23"),
	} {
		frame.Set("note", "deprecated")
		frame.Set("msg", "Gone.")
		s := &deprecations{}
		note(s, frame)
		if len(s.list) != 1 || events.DeprecationOf(s.list[0]).Text() != want {
			t.Errorf("%+v, want %q", s.list, want)
		}
	}
}

type deprecations struct {
	usererr.Sink
	list []usererr.Deprecation
}

func (d *deprecations) Deprecated(p usererr.Deprecation) { d.list = append(d.list, p) }
