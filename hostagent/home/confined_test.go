package home

import (
	"crypto/ed25519"
	"testing"
	"time"
)

func TestPortIsOpenOnlyWhileAControllerNeedsIt(t *testing.T) {
	t.Setenv("SSH_CONNECTION", "127.0.0.9 1 127.0.0.1 22")
	open, closed := &Serving{Listen: "127.0.0.2"}, &Serving{Listen: "none"}
	for name, c := range map[string]struct {
		e           Enrolment
		s           *Serving
		wasUnneeded bool
		otherDirect bool
		want        string
		unneeded    bool
	}{
		"first login behind a proxy":     {e: Enrolment{Confined: true}, want: "none", unneeded: true},
		"proxy added later":              {e: Enrolment{Confined: true}, s: open, want: "none", unneeded: true},
		"another controller is direct":   {e: Enrolment{Confined: true}, s: open, otherDirect: true, want: open.Listen},
		"second login of a run":          {e: Enrolment{Confined: true, KeepPort: true}, s: open, want: open.Listen},
		"listener":                       {e: Enrolment{Confined: true, Passive: true}, s: open, want: open.Listen},
		"proxy removed":                  {s: closed, wasUnneeded: true, want: "127.0.0.1"},
		"configured none stays":          {s: closed, want: "none"},
		"configured none behind a proxy": {e: Enrolment{Confined: true}, s: closed, want: "none"},
		"UDP requested":                  {e: Enrolment{Listen: "127.0.0.3"}, s: closed, wasUnneeded: true, want: "127.0.0.3"},
	} {
		h := Home(t.TempDir())
		if err := h.Grant(Controller{Key: make([]byte, ed25519.PublicKeySize), Confined: !c.otherDirect}, time.Hour); err != nil {
			t.Fatal(err)
		}
		if got, unneeded := h.chooseListen(c.e, c.s, ListenSettings{Unneeded: c.wasUnneeded}); got != c.want || unneeded != c.unneeded {
			t.Errorf("%s: expected %q and %t, got %q and %t", name, c.want, c.unneeded, got, unneeded)
		}
	}
}
