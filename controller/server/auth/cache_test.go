package auth

import (
	"strconv"
	"testing"
)

func TestFullCacheKeepsUnsavedSessions(t *testing.T) {
	var c cache
	c.init(&queue{})
	for i := range maxUnsaved + 1 {
		c.begin("unsaved "+strconv.Itoa(i), &login{})
	}
	for i := range 2 * maxCached {
		c.put(strconv.Itoa(i), &login{}, 0)
	}
	if n := c.logins.Len() + c.unsaved.Len(); n != maxCached {
		t.Errorf("%d logins are cached, want %d", n, maxCached)
	}
	if c.isUnsaved("unsaved 0") || !c.isUnsaved("unsaved 1") {
		t.Error("want only the oldest unsaved session to be evicted")
	}
	c.saved("unsaved 1")
	c.forget(func(digest string, _ *login) bool { return digest == "unsaved 2" })
	for digest, want := range map[string]bool{"unsaved 1": false, "unsaved 2": false, "unsaved 3": true} {
		if l, _, _ := c.get(digest); (l != nil) != want {
			t.Errorf("%q is cached after forget: %t, want %t", digest, l != nil, want)
		}
	}
}
