package pyini

import (
	"slices"
	"testing"
)

func TestFileMatchesConfigparser(t *testing.T) {
	f := &File{Interpolate: true}
	err := f.Read("[DEFAULT]\nshared = yes\n[a]\nport: 80\nUrl = http://h:%(port)s/\nlong = one\n  two\n; note\n[b]\nx=1\n")
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ section, key, want string }{
		{"a", "url", "http://h:80/"}, {"a", "shared", "yes"}, {"a", "LONG", "one\ntwo"}, {"b", "x", "1"},
	} {
		if v, ok, err := f.Get(c.section, c.key); !ok || err != nil || v != c.want {
			t.Errorf("%s.%s: %v %v %v", c.section, c.key, v, ok, err)
		}
	}
	if err := (&File{}).Read("[a]\nx=1\nx=2\n"); err == nil {
		t.Error("a duplicate key passes")
	}
	if got := f.Items("a"); !slices.Equal(got, []string{"shared", "port", "url", "long"}) {
		t.Errorf("items: %v", got)
	}
	if got := f.Options("a"); !slices.Equal(got, []string{"port", "url", "long", "shared"}) {
		t.Errorf("options: %v", got)
	}
}

func TestContinuationOfAKeyWithoutValueIsAnError(t *testing.T) {
	f := &File{NoValue: true}
	if err := f.Read("[a]\nflag\n  lost = 1\n"); err == nil {
		t.Errorf("expected an error, got the options %q", f.Options("a"))
	}
}
