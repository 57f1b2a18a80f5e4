package daemon

import (
	"bytes"
	"context"
	"errors"
	"io"
	"path/filepath"
	"testing"

	"volant/hostagent/subtask"
	"volant/internal/compress"
	"volant/internal/py/value"
	"volant/wire"
	"volant/wire/frame"
)

// recordingRunner is a Runner that records its sub-tasks. Those of the module "acts" make a change.
type recordingRunner struct {
	agent *Agent
	ran   []string
	idle  bool // the agent looked idle while one ran
}

func (n *recordingRunner) Run(_ context.Context, _ *subtask.Env, t *wire.Task) (*wire.Outcome, error) {
	n.ran = append(n.ran, t.Module+[]string{"", " ahead", " logged"}[t.Mode])
	n.agent.busy.mu.Lock()
	n.idle = n.idle || n.agent.busy.running == 0
	n.agent.busy.mu.Unlock()
	if t.Module == "acts" {
		return subtask.Fault(wire.FaultWouldAct, false, errors.New("it acts")), nil
	}
	return &wire.Outcome{Result: wire.Dict{Dict: value.DictOf("changed", false)}, Path: "native", ReadOnly: true}, nil
}

func (*recordingRunner) Close() error { return nil }

// TestReadAheadStopsAtAChange expects guesses to be answered up to the first that makes a change, each used answer to be
// logged once, and the agent to count as busy throughout.
func TestReadAheadStopsAtAChange(t *testing.T) {
	n := &recordingRunner{}
	dir := t.TempDir()
	a, err := New(Config{Runner: n, CacheDir: filepath.Join(dir, "cache"), StagingDir: filepath.Join(dir, "staging")})
	if err != nil {
		t.Fatal(err)
	}
	defer a.Close() //nolint:errcheck // nothing was written
	n.agent = a
	sess, err := a.newSession(sessionKey{}, make([]byte, wire.SessionKeyLen))
	if err != nil {
		t.Fatal(err)
	}
	l := &link{agent: a, sess: sess}
	var guesses wire.Guesses
	for _, module := range []string{"one", "two", "acts", "three"} {
		b, err := frame.Marshal(&wire.Task{Module: module, Native: true})
		if err != nil {
			t.Fatal(err)
		}
		guesses.Tasks = append(guesses.Tasks, b)
	}
	b, err := frame.Marshal(&guesses)
	if err != nil {
		t.Fatal(err)
	}
	var sent bytes.Buffer
	talk := subtask.NewConversation(func() (wire.Message, error) { return nil, io.EOF }, frame.NewWriter(&sent))
	id := wire.TaskID{Host: "h", Step: 1}
	if err := l.readAhead(t.Context(), talk, &wire.Task{ID: id, Ahead: compress.Encode(b)}); err != nil {
		t.Fatal(err)
	}
	if err := talk.Flush(); err != nil {
		t.Fatal(err)
	}
	r := frame.NewReader(&sent)
	for i, answered := range []bool{true, true, false} {
		m, err := r.Read()
		if ans, ok := m.(*wire.Ahead); err != nil || !ok || int(ans.N) != i || (len(ans.Data) > 0) != answered {
			t.Errorf("answer %d: %#v, %v", i, m, err)
		}
	}
	if m, err := r.Read(); !errors.Is(err, io.EOF) {
		t.Errorf("more is sent: %#v, %v", m, err)
	}
	for range 2 {
		l.ahead.used(l, &wire.Used{ID: id, N: []uint32{1, 2, 900}})
		l.ahead.wait()
	}
	want := []string{"one ahead", "two ahead", "acts ahead", "two logged"}
	if len(n.ran) != len(want) {
		t.Fatalf("ran %q, not %q", n.ran, want)
	}
	for i := range want {
		if n.ran[i] != want[i] {
			t.Errorf("ran %q, not %q", n.ran, want)
		}
	}
	if n.idle {
		t.Error("the agent looked idle while it read ahead")
	}
	if err := l.readAhead(t.Context(), talk, &wire.Task{ID: id, Ahead: []byte{9, 9}}); err != nil {
		t.Errorf("a list that cannot be read ends the slot: %v", err)
	}
}
