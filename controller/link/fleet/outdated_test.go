package fleet

import (
	"os"
	"strings"
	"testing"
	"time"

	"volant/bootstrap"
	"volant/wire"
)

// carried is the agent of a controller: its release and digest.
type carried struct{ release, digest string }

func (c carried) Open(string) (bootstrap.Binary, error) { return bootstrap.Binary{}, nil }
func (c carried) Version() string                       { return c.release }
func (c carried) Digest(string) (string, error)         { return strings.Repeat(c.digest, 64), nil }

// TestOnlyOutdatedAgentsAreReplaced: an agent is replaced by a newer one, and by another build of the controller that
// installed it, but not by that of any other controller.
func TestOnlyOutdatedAgentsAreReplaced(t *testing.T) {
	build := func(digit string) string { return strings.Repeat(digit, 16) }
	for _, tc := range []struct {
		name   string
		agent  string // release of the agent that serves, whose digest is of a's
		pinned string // build in the pin
		ours   carried
		want   bool
	}{
		{"the same", "1.0.0", build("a"), carried{"1.0.0", "a"}, false},
		{"a newer one", "1.0.1", build("a"), carried{"1.0.0", "b"}, false},
		{"an older one", "0.9.0", otherBuild, carried{"1.0.0", "b"}, true},
		{"a commit, from before there were numbers", "0a1b2c3", otherBuild, carried{"0.0.0-20260102150405-f0e1d2c", "b"}, true},
		{"our own, built anew", "1.0.0", build("a"), carried{"1.0.0", "b"}, true},
		{"our own, of another commit", "0a1b2c3", build("a"), carried{"f0e1d2c", "b"}, true},
		{"another's", "0a1b2c3", otherBuild, carried{"f0e1d2c", "b"}, false},
		{"another's in the place of ours", "0a1b2c3", build("b"), carried{"f0e1d2c", "b"}, false},
		{"a pin of an earlier release", "0a1b2c3", "", carried{"f0e1d2c", "b"}, true},
	} {
		d := &dialer{f: &Fleet{cfg: Config{Binaries: tc.ours}}}
		d.pin.Store(&pin{Build: tc.pinned})
		c := &conn{hello: &wire.Hello{Agent: tc.agent, Digest: build("a")}}
		if got := d.outdated(c); got != tc.want {
			t.Errorf("%s: %v", tc.name, got)
		}
		if d.outdated(c) {
			t.Errorf("%s: asked twice in a run", tc.name)
		}
	}
}

// TestOlderAgentReturns: an older agent that replaces ours, because another controller uses an older
// release with the same account, is replaced at most once a day.
func TestOlderAgentReturns(t *testing.T) {
	pins := pinStore{dir: t.TempDir()}
	run := func(release string) *dialer {
		d := &dialer{f: &Fleet{cfg: Config{Binaries: carried{release, "b"}}, pins: pins}, key: linkKey{"h1", 22, "u", ""}}
		d.pin.Store(&pin{})
		return d
	}
	older := &conn{hello: &wire.Hello{Agent: "0a1b2c3"}}
	if err := pins.save(linkKey{"h1", 22, "u", ""}, &pin{}); err != nil {
		t.Fatal(err)
	}
	if !run("1.0.0").outdated(older) {
		t.Fatal("an older agent is not replaced")
	}
	run("1.0.0").noteInstalled()
	if run("1.0.0").outdated(older) {
		t.Error("it is replaced again in the next run")
	}
	if !run("1.0.1").outdated(older) {
		t.Error("a newer release does not replace it")
	}
	yesterday := time.Now().Add(-leaveOlderFor)
	if err := os.Chtimes(pins.installedFile(linkKey{"h1", 22, "u", ""}), yesterday, yesterday); err != nil {
		t.Fatal(err)
	}
	if !run("1.0.0").outdated(older) {
		t.Error("it is not replaced on the next day")
	}
}
