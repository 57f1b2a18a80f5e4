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
	}{
		"exclusive":         {[]string{"b new"}, "", "b new", "a b c"},
		"all keys replaced": {[]string{"new"}, "", "new", "a b c"},
		"rotation":          {[]string{"a b c new", "b c new", "c new", "c new more"}, "", "c new more", "a b c"},
		"revoked first":     {[]string{"b c", "b c new", "c new"}, "", "c new", "a b c"},
		"the run's own key": {[]string{"a b c new", "a b c other"}, "", "a b c", "a b c"},
		"removed by hand":   {[]string{"b c new"}, "c new", "c new", "c new"},
		"undone by 0.3.0":   {[]string{"b new"}, "b", "b", "a b c"},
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
			undo := func(option func(*wire.UndoRequest), want string) {
				req := h.request("run")
				option(&req)
				got := h.summary(h.serve(req, Options{}))
				if keys := string(must(os.ReadFile(h.path(name)))); keys != text(want) {
					t.Errorf("got %q after %s, want the keys %s", keys, got, want)
				}
			}
			undo(func(*wire.UndoRequest) {}, c.without)
			undo(override, c.without)
			undo(credentials, c.with)
		})
	}
}

func TestRotatedKeyStays(t *testing.T) {
	for option, want := range map[string]string{
		"APP_KEY=base64:": alone + "env credential stays", "secret_key = ": alone + "env credential stays", "API_TOKEN=": alone + "env credential stays",
		"SORT_KEY=": "env restored", "signing_key = /etc/": "env restored",
	} {
		h := newHost(t)
		h.put("env", option+"b2xk")
		h.write("env", option+"bmV3")
		h.undo("run", want)
	}
}

func TestUserRemovedFromAPasswordFileStaysRemoved(t *testing.T) {
	h := newHost(t)
	h.put("added.htpasswd", "ann:x\n")
	h.put("removed.htpasswd", "ann:x\nbob:y\n")
	h.write("added.htpasswd", "ann:x\nbob:y\n")
	h.write("removed.htpasswd", "ann:x\n")
	h.undo("run", "removed.htpasswd credential stays, added.htpasswd restored", override)
}
