package health

import (
	"fmt"
	"strings"
	"testing"

	"volant/internal/py/value"
)

func set(names string) map[string]bool {
	out := map[string]bool{}
	for name := range strings.FieldsSeq(names) {
		out[name] = true
	}
	return out
}

func TestTurns(t *testing.T) {
	for _, c := range []struct{ drain, already, want string }{
		{"", "", "[[lb a b c db]]"},
		{"b", "", "[[lb a b c db]]"},
		{"a b c", "", "[[lb a db] [b] [c]]"},
		{"a b c", "c", "[[lb c db] [a] [b]]"},
		{"a b", "c", "[[lb a c db] [b]]"},
	} {
		if got := fmt.Sprint(Turns(strings.Fields("lb a b c db"), set(c.drain), set(c.already))); got != c.want {
			t.Errorf("drain %q, drained already %q: got %s, want %s", c.drain, c.already, got, c.want)
		}
	}
}

func TestDrainedFirst(t *testing.T) {
	got := fmt.Sprint(DrainedFirst([][]string{{"a"}, {"b", "c"}, {"d"}}, set("c")))
	if want := "[[b c] [a] [d]]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestStopped(t *testing.T) {
	s := Stopped{}
	for _, c := range []struct {
		module string
		args   *value.Dict
		want   string
	}{
		{"ansible.builtin.service", value.DictOf("name", "nginx", "state", "stopped"), "[nginx]"},
		{"ansible.builtin.apt", value.DictOf("name", "nginx", "state", "latest"), "[nginx]"},
		{"ansible.builtin.systemd_service", value.DictOf("name", "nginx.service", "state", "started"), "[]"},
		{"ansible.builtin.systemd", value.DictOf("unit", "cups.socket", "masked", "yes"), "[cups.socket]"},
		{"ansible.builtin.file", value.DictOf("name", "/tmp/x", "state", "absent"), "[cups.socket]"},
		{"ansible.builtin.dnf", value.DictOf("name", value.Strings("exim", "bind, ntp"), "state", "absent"), "[bind cups.socket exim ntp]"},
		{"ansible.builtin.package", value.DictOf("name", "exim", "state", "present"), "[bind cups.socket ntp]"},
	} {
		s.Note("web1", c.module, c.args)
		if got := fmt.Sprint(s.On("web1")); got != c.want {
			t.Errorf("after %s %s: got %s, want %s", c.module, value.Repr(c.args), got, c.want)
		}
	}
	if got := s.On("web2"); len(got) > 0 {
		t.Errorf("another host has %v", got)
	}
}
