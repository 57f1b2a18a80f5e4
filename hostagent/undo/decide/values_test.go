package decide

import "testing"

func TestFileThatStaysKeepsTheHostNameAndTheListenerThatItUses(t *testing.T) {
	for content, want := range map[string]string{
		"HOST=cache:6379": "/etc/hosts", "URL=http://cache/path": "/etc/hosts", "URL=redis://app:secret@cache": "/etc/hosts",
		"CACHE=127.0.0.1:11211": "memcached", "URL=tcp://localhost:11211/0": "memcached", "TTL=60": "", "DIR=/var/cache": "",
	} {
		h := &Host{Listeners: map[string][]string{"11211": {"memcached"}}, Items: []Item{
			item("/etc/app/env edited", says(content)),
			item("/etc/hosts", func(it *Item) { it.Provides = []string{"cache"} }),
			item("package memcached new", func(it *Item) { it.Files = []string{"/usr/lib/systemd/system/memcached.service"} }),
		}}
		if got := kept(h); got != want {
			t.Errorf("%s: expected %q to stay, got %q", content, want, got)
		}
	}
}

func TestDirectoryStaysBecauseItContainsAFile(t *testing.T) {
	h := &Host{Items: []Item{item("/etc/tls new dir"), item("/etc/tls/server.key new blocked", says("MIGHAgEA"))}}
	const want = "it contains /etc/tls/server.key, which stays"
	if got := Decide(h).Items[0].Reason; got != want {
		t.Errorf("expected %q, got %q", want, got)
	}
}
