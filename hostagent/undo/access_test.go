package undo

import (
	"os"
	"strings"
	"testing"

	"volant/wire"
)

func TestRevokedKeysNeedCredentials(t *testing.T) {
	const name = "authorized_keys"
	text := func(keys string) (s string) {
		for key := range strings.FieldsSeq(keys) {
			s += "ssh-ed25519 AAAA" + key + " user\n"
		}
		return s
	}
	for title, c := range map[string]struct {
		steps         []string // the keys after each task, starting from a, b and c
		byHand        string
		without, with string // the keys after each undo
		status        wire.UndoStatus
	}{
		"exclusive":         {[]string{"b new"}, "", "b new", "a b c", wire.UndoNotReversed},
		"all keys replaced": {[]string{"new"}, "", "new", "a b c", wire.UndoNotReversed},
		"rotation":          {[]string{"a b c new", "b c new", "c new", "c new more"}, "", "c new more", "a b c", wire.UndoNotReversed},
		"revoked first":     {[]string{"b c", "b c new", "c new"}, "", "c new", "a b c", wire.UndoNotReversed},
		"the run's own key": {[]string{"a b c new", "a b c other"}, "", "a b c", "a b c", wire.UndoRestored},
		"removed by hand":   {[]string{"b c new"}, "c new", "c new", "c new", wire.UndoConflict},
		"undone by 0.3.0":   {[]string{"b new"}, "b", "b", "a b c", wire.UndoNotReversed},
	} {
		t.Run(title, func(t *testing.T) {
			h := newHost(t)
			h.put(name, text("a b c"))
			for _, keys := range c.steps {
				h.write(name, text(keys))
			}
			h.next("later")
			if c.byHand != "" {
				h.put(name, text(c.byHand))
			}
			req := h.request("run")
			undo := func(opt Options, want string) string {
				got := h.summary(h.serve(req, opt))
				if keys := string(must(os.ReadFile(h.path(name)))); !opt.Check && keys != text(want) {
					t.Errorf("got %q after %s, want the keys %s", keys, got, want)
				}
				return got
			}
			for i, opt := range []Options{{Check: true}, {}, {}} {
				got := undo(opt, c.without)
				if !strings.Contains(got, string(c.status)) && (i < 2 || c.status != wire.UndoRestored) ||
					c.status != wire.UndoConflict && strings.Contains(got, "conflict") {
					t.Errorf("undo %d: got %s, want %s", i, got, c.status)
				}
			}
			req.Credentials = true
			if got := undo(Options{}, c.with); c.byHand == "" && (strings.Contains(got, "conflict") || strings.Contains(got, "not_reversed")) {
				t.Errorf("got %s with credentials, want success", got)
			}
		})
	}
}
