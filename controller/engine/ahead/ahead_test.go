package ahead

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"os"
	"path/filepath"
	"testing"
	"time"

	"volant/controller/link/fleet"
	"volant/internal/py/value"
	"volant/wire"
)

var agent = ed25519.PublicKey(bytes.Repeat([]byte{7}, ed25519.PublicKeySize))

// host simulates an agent, and records the guesses that it is sent.
type host struct {
	readOnly bool
	guesses  []int
}

func (h *host) run(_ context.Context, r *fleet.Request) (*fleet.Answer, error) {
	n := 0
	if r.Ahead != nil {
		n = len(r.Ahead.Tasks)
	}
	h.guesses = append(h.guesses, n)
	return &fleet.Answer{Outcome: &wire.Outcome{Path: "native", ReadOnly: h.readOnly, Result: wire.Dict{Dict: value.NewDict(0)}}, Agent: agent}, nil
}

func asking(module string, args ...any) *fleet.Request {
	return &fleet.Request{Task: wire.Task{
		ID: wire.TaskID{Host: "h", Step: 1}, Module: module, Native: true, Args: wire.Dict{Dict: value.DictOf(args...)}, Options: wire.Dict{Dict: value.NewDict(0)},
	}}
}

func (h *host) send(t *testing.T, r *Run, secret bool, req *fleet.Request) {
	t.Helper()
	if _, early, err := r.Host("h").Send(t.Context(), req, secret, h.run); err != nil || early {
		t.Fatalf("%v, early %v", err, early)
	}
}

// TestGuesses: the requests of the last run are sent as guesses, without secrets, up to the first that
// no agent answers ahead.
func TestGuesses(t *testing.T) {
	_, key, err := ed25519.GenerateKey(nil)
	if err != nil {
		t.Fatal(err)
	}
	opt := Options{File: File(filepath.Join(t.TempDir(), "ahead"), "site.yml"), Key: key}
	play := func(h *host) *Run {
		r := New(opt)
		h.send(t, r, false, asking("ping", "data", "first"))
		h.send(t, r, true, asking("ping", "data", "hush"))
		h.send(t, r, false, asking("stat", "path", "/x"))
		h.send(t, r, false, asking("command", "_raw_params", "true"))
		h.send(t, r, false, asking("stat", "path", "/y"))
		return r
	}
	first := &host{readOnly: true}
	if err := play(first).Save(); err != nil {
		t.Fatal(err)
	}
	b, err := os.ReadFile(opt.File)
	if err != nil || bytes.Contains(b, []byte("first")) || bytes.Contains(b, []byte("hush")) {
		t.Errorf("%v, %q", err, b)
	}
	if c := load(opt.File, key); len(c.Requests) != 4 {
		t.Errorf("%d requests are kept", len(c.Requests))
	}
	second := &host{readOnly: true}
	if err := play(second).Save(); err != nil {
		t.Fatal(err)
	}
	for i, want := range []int{1, 1, 0, 0, 0} {
		if first.guesses[i] != 0 || second.guesses[i] != want {
			t.Errorf("request %d: %d guesses, then %d, not %d", i, first.guesses[i], second.guesses[i], want)
		}
	}
	if after, err := os.ReadFile(opt.File); err != nil || !bytes.Equal(after, b) {
		t.Errorf("a run of the same requests wrote the file anew: %v", err)
	}
	acting := &host{}
	play(acting)
	for i, n := range acting.guesses {
		if i > 0 && n != 0 {
			t.Errorf("request %d after a change: %d guesses", i, n)
		}
	}
	_, other, _ := ed25519.GenerateKey(nil)
	if c := load(opt.File, other); len(c.Requests) != 0 {
		t.Error("another controller reads the file")
	}
}

func TestSlowRequestsAreNotGuessed(t *testing.T) {
	_, key, _ := ed25519.GenerateKey(nil)
	opt := Options{File: File(t.TempDir(), "x"), Key: key}
	for i, run := range []struct {
		work    time.Duration
		guesses int
	}{{0, 0}, {2 * maxWork, 1}, {0, 0}, {0, 1}} {
		r, h := New(opt), &host{readOnly: true}
		h.send(t, r, false, asking("ping"))
		r.Acted() // this host sends no answers ahead
		_, _, _ = r.Host("h").Send(t.Context(), asking("service_facts"), false, func(ctx context.Context, req *fleet.Request) (*fleet.Answer, error) {
			ans, err := h.run(ctx, req)
			ans.Timings.Work = int64(run.work)
			return ans, err
		})
		if err := r.Save(); err != nil || h.guesses[0] != run.guesses {
			t.Errorf("run %d: %d guesses, want %d (%v)", i, h.guesses[0], run.guesses, err)
		}
	}
}

// TestPasswordsAreNotStored: a request is stored without its password, and sent with the password of the current
// run.
func TestPasswordsAreNotStored(t *testing.T) {
	_, key, _ := ed25519.GenerateKey(nil)
	opt := Options{File: File(t.TempDir(), "x"), Key: key}
	become := func(password string, path string) *fleet.Request {
		r := asking("stat", "path", path)
		r.Task.Become = &wire.Become{User: "root", Password: password}
		return r
	}
	h := &host{readOnly: true}
	r := New(opt)
	h.send(t, r, false, become("old", "/a"))
	h.send(t, r, false, become("old", "/b"))
	if err := r.Save(); err != nil {
		t.Fatal(err)
	}
	for _, q := range load(opt.File, key).Requests {
		if bytes.Contains(q.Body, []byte("old")) {
			t.Error("a password is kept")
		}
	}
	req := become("new", "/a")
	h.send(t, New(opt), false, req)
	var task wire.Task
	if req.Ahead == nil || len(req.Ahead.Tasks) != 1 || task.ParseBody(req.Ahead.Tasks[0]) != nil || task.Become.Password != "new" {
		t.Errorf("%+v", req.Ahead)
	}
}

// TestNilRunAndBadFilesAreIgnored: a nil Run reads nothing ahead, and invalid files are ignored.
func TestNilRunAndBadFilesAreIgnored(t *testing.T) {
	var none *Run
	h := &host{}
	h.send(t, none, false, asking("ping"))
	none.Acted()
	none.JobDone()
	if err := none.Save(); err != nil {
		t.Error(err)
	}
	_, key, _ := ed25519.GenerateKey(nil)
	path := filepath.Join(t.TempDir(), "x")
	for _, content := range []string{"", "x", string(make([]byte, 100))} {
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		if c := load(path, key); len(c.Requests)+len(c.Hosts) != 0 {
			t.Errorf("%q: %+v", content, c)
		}
	}
}
