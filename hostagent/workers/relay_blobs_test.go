package workers

import (
	"bytes"
	"io"
	"runtime"
	"testing"

	"volant/hostagent/subtask"
	"volant/wire"
	"volant/wire/frame"
)

func TestFilePassesThroughTheAgentWithoutCopies(t *testing.T) {
	const pieces, size = 100, 60 << 10
	var sent bytes.Buffer
	messages := []wire.Message{&wire.Blob{Size: pieces * size}}
	for i := range pieces {
		messages = append(messages, &wire.Data{Data: bytes.Repeat([]byte{byte(i)}, size), Last: i == pieces-1})
	}
	if err := frame.NewWriter(&sent).Send(messages...); err != nil {
		t.Fatal(err)
	}
	want := sent.Bytes()
	passed := bytes.NewBuffer(make([]byte, 0, len(want)))
	r := &relay{w: &worker{w: frame.NewWriter(passed)}, t: subtask.NewConversation(nil, frame.NewWriter(io.Discard))}
	r.t.Frames = frame.NewReader(&sent)
	defer r.t.EndContent()

	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	err := r.relayBlobs(&wire.Want{Hashes: make([]wire.Hash, 1)})
	runtime.ReadMemStats(&after)
	if err != nil || r.linkLost || !bytes.Equal(passed.Bytes(), want) {
		t.Errorf("the worker got %d of %d bytes, and the error is %v", passed.Len(), len(want), err)
	}
	if allocated := after.TotalAlloc - before.TotalAlloc; allocated > pieces*size/4 {
		t.Errorf("passing on %d bytes allocated %d", pieces*size, allocated)
	}
}
