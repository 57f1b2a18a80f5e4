package vars_test

import (
	"testing"

	"volant/controller/lang/trust"
	"volant/controller/lang/vars"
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
