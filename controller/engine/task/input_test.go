package task

import (
	"testing"

	"volant/internal/py/value"
)

func TestTargetIgnoresOnlyTheContentOfAWholeFile(t *testing.T) {
	target := func(action, name string, v any, opened ...string) string {
		args := &value.Dict{}
		args.Set("dest", "/conf")
		args.Set(name, v)
		return (&Inputs{Key: []byte("key")}).target(action, "", args, opened)
	}
	for name, c := range map[string]struct {
		a, b string
		same bool
	}{
		"content":            {target("copy", "content", "1"), target("copy", "content", "2"), true},
		"checkout":           {target("template", "src", "/1/t"), target("template", "src", "/2/t"), true},
		"destination":        {target("template", "dest", "/1"), target("template", "dest", "/2"), false},
		"mode":               {target("template", "mode", "0600"), target("template", "mode", "0644"), false},
		"copy has one":       {target("copy", "content", "1"), "", false},
		"without force":      {target("template", "force", false), "", true},
		"possible directory": {target("copy", "src", "conf"), "", true},
		"directory":          {target("copy", "src", "conf", "/conf/a"), "", true},
		"copied file":        {target("copy", "src", "conf", "/files/conf"), "", false},
		"part of a file":     {target("blockinfile", "content", "1"), "", true},
	} {
		if (c.a == c.b) != c.same {
			t.Errorf("%s: expected equality to be %t, got %q and %q", name, c.same, c.a, c.b)
		}
	}
}

// Records store targets, so a later build must compute the same one.
func TestTargetKeepsItsStoredValue(t *testing.T) {
	const stored = "target:e2547f258dd1bfe4"
	args := value.DictOf("dest", "/conf", "content", "1")
	if got := (&Inputs{Key: []byte("key")}).target("copy", "", args, nil); got != stored {
		t.Errorf("expected %s, got %s", stored, got)
	}
}
