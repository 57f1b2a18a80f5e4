package plan

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"syscall"
	"testing"

	"volant/controller/project/lang/playbook"
	"volant/controller/report/events"
	"volant/controller/report/record"
	"volant/internal/py/value"
)

// copyOf returns an item that has read api_password, and replaces the content of a file with a mode.
func copyOf(c *Collector, host, before, after string, mode uint32) *Item {
	it := &Item{
		Identity: Identity{ID: "task"}, Project: Project{Dir: "/project"}, Host: host, Task: &playbook.Task{}, Module: "ansible.builtin.copy",
		Args: value.DictOf("dest", "/etc/app.conf", "owner", "shop", "content", after),
		Outcome: &events.Outcome{
			Value: value.DictOf("diff", value.DictOf("before", before, "after", after)),
			Files: &events.FileModes{Seen: []uint32{syscall.S_IFREG | mode}},
		},
	}
	it.AddFile([32]byte([]byte(fmt.Sprintf("%32s", after))), []byte(after))
	c.masker(it).Variable("api_password", "s3cr3t-value")
	return it
}

func collectorWith(k *Key) *Collector {
	c := NewCollector(&record.Secrets{})
	c.key = k
	return c
}

func bindingOf(c *Collector, it *Item) *Binding {
	s, hidden := c.show(it, &Trial{}, it.Args)
	d := c.digester(it, s, hidden)
	return &Binding{Args: d.arguments(), Content: d.content(), Effect: d.effect()}
}

func TestHostsWithOneSecretShareTheCostOfArgon2(t *testing.T) {
	for _, mode := range []uint32{0o644, 0o640} {
		c := collectorWith(NewKey(nil))
		for i := range 50 {
			host := fmt.Sprint("web", i)
			it := copyOf(c, host, "", "name = "+host+" file = /etc/ssl/"+host+".pem k=s3cr3t-value\n", mode)
			b, h := bindingOf(c, it), &Hold{key: c.key}
			for _, digest := range []string{b.Args, b.Content, b.Effect} {
				if !strings.HasPrefix(digest, slowMark) {
					t.Fatalf("mode %o: expected slow digests, got %+v", mode, b)
				}
			}
			if !c.key.Matches(b.Args, it.arguments(it.terms())) || !h.SameContent(b, it) {
				t.Fatalf("mode %o: expected the digests %+v to match their item", mode, b)
			}
		}
		if len(c.key.slow) > 3 {
			t.Errorf("mode %o: expected at most 3 runs of Argon2id for 50 hosts, got %d", mode, len(c.key.slow))
		}
		b := bindingOf(c, copyOf(c, "a", "", "name = a k=s3cr3t-value\n", mode))
		for _, content := range []string{"name = b k=s3cr3t-value\n", "name = a k=other-value\n", "name = a\n"} {
			other := copyOf(c, "a", "", content, mode)
			if c.key.Matches(b.Args, other.arguments(other.terms())) || (&Hold{key: c.key}).SameContent(b, other) {
				t.Errorf("mode %o: expected %q not to match", mode, content)
			}
		}
	}
}

func TestCheckBeforeApplyKeepsTheDigestsWhenItKnowsOtherSecrets(t *testing.T) {
	key := NewKey(nil)
	first, second := collectorWith(key), collectorWith(key)
	first.secrets.Task("other", nil).Variable("peer_token", "p33r-value")
	planned := bindingOf(first, copyOf(first, "a", "", "k=p33r-value\n", 0o644))
	key.planned = map[string]map[string][]*Binding{"a": {"task": {planned}}}
	if now := bindingOf(second, copyOf(second, "a", "", "k=p33r-value\n", 0o644)); *now != *planned {
		t.Errorf("expected %+v, got %+v", planned, now)
	}
}

func TestPrivateFileShowsItsOwnerAndHasAMaskedDiffOnlyOnRequest(t *testing.T) {
	for wanted, want := range map[bool]string{
		false: "",
		true:  "--- before\n+++ after\n@@ -1,2 +1,2 @@\n-k=********\n-user=bob\n+k=******** (changed)\n+user=shop salt=******** (changed)\n\n",
	} {
		c := collectorWith(NewKey(nil))
		c.PrivateDiffs = wanted
		it := copyOf(c, "a", "k=old\nuser=bob\n", "k=s3cr3t-value\nuser=shop salt=a1B2c3D4e5F6g7\n", 0o640)
		s, _ := c.show(it, &Trial{}, it.Args)
		if s.diff != "" || s.args != `{"dest":"/etc/app.conf","owner":"shop","content":"********"}` || s.privateDiff != want {
			t.Errorf("expected the owner, no content and the private diff %q, got %+v", want, s)
		}
		s, _ = c.show(it, &Trial{NoLog: true}, it.Args)
		if s.privateDiff != "" {
			t.Errorf("expected no private diff with no_log, got %q", s.privateDiff)
		}
	}
}

func TestOptionsWithNoLogAreFoundInTheSourceOfAModule(t *testing.T) {
	const source = `spec = dict(
		name=dict(type="str"), key=dict(no_log=False),
		pin=dict(type="str", fallback=(env_fallback, ["PIN"]), no_log=True, aliases=["code", 'puk']),
		login=dict(type="dict", options=dict(community=dict(no_log=True))),
	)
	more = {"license": {"type": "str", "no_log": True}}`
	got := strings.Join(slices.Sorted(maps.Keys(declaredNoLog(source))), " ")
	if want := "code community license pin puk"; got != want {
		t.Errorf("expected %q, got %q", want, got)
	}
}
