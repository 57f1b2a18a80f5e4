package vars_test

import (
	"os"
	"path/filepath"
	"testing"

	"volant/controller/project/lang/trust"
	"volant/controller/project/lang/vars"
	"volant/internal/py/value"
)

func TestCachedFactKeepsOriginWithoutTrust(t *testing.T) {
	pos := value.Pos{File: "/p/site.yml", Line: 3, Column: 7}
	written := trust.WithOrigin(trust.Keep("/etc/{{ x }}"), pos)
	if !trust.Known(written) {
		t.Fatal("the operator's text should stay trusted when it gets an origin")
	}
	c := &vars.JSONFiles{Dir: t.TempDir(), Sink: &warnings{}}
	c.Set("h1", value.DictOf("x", written))
	c.Set("h1", c.Get("h1"))
	got, _ := c.Get("h1").Lookup("x").(string)
	if got != written || trust.OriginOf(got) != pos {
		t.Errorf("cached fact = %q from %v, want %q from %v", got, trust.OriginOf(got), written, pos)
	}
	if trust.Known(got) || trust.Path(got) || trust.Known(trust.WithOrigin(got, pos)) {
		t.Error("a cached fact should not be trusted")
	}
}

func TestCacheBefore219HasItsOwnFormatAndReadsTheLaterOne(t *testing.T) {
	later := &vars.JSONFiles{Dir: t.TempDir(), Sink: &warnings{}}
	c := &vars.JSONFiles{Dir: later.Dir, Sink: later.Sink, Before219: true}
	later.Set("h1", value.DictOf("a", "later"))
	if got := c.Get("h1").Lookup("a"); got != "later" {
		t.Errorf("got %v, want the fact of the later format", got)
	}

	path := filepath.Join(c.Dir, "h1")
	c.Set("h1", value.DictOf("b", value.DictOf("z", nil, "y", nil, "__ansible_vault", "x"), "a", "old"))
	want := `{"a": "old", "b": {"y": null, "z": null}}`
	if got, err := os.ReadFile(path); err != nil || string(got) != want {
		t.Errorf("wrote %s (%v), want %s", got, err, want)
	}

	if err := os.WriteFile(path, []byte(`{"a": [{"__ansible_unsafe": "text"}]}`), 0o600); err != nil {
		t.Fatal(err)
	}
	if got, want := value.Repr(c.Get("h1")), "{'a': ['text']}"; got != want {
		t.Errorf("read %s, want %s", got, want)
	}
	c.Delete("h1")
	if got := c.Get("h1"); got != nil {
		t.Errorf("got %s after Delete, want nothing", value.Repr(got))
	}
}
