package fleet

import (
	"testing"

	"volant/internal/compress"
	"volant/wire"
)

func TestAnswersThatCameTogetherAreSplit(t *testing.T) {
	r := &Reading{Tasks: make([][]byte, 6)}
	for _, m := range []*wire.Ahead{
		{N: 0, Count: 2, Data: compress.Encode([]byte("\x01a\x02bc"))},
		{N: 2, Data: compress.Encode([]byte("d"))},
		{N: 3, Count: 2, Data: compress.Encode([]byte("\x01e\x09short"))},
	} {
		if err := r.take(m); err != nil {
			t.Fatal(err)
		}
	}
	if err := r.take(&wire.Ahead{N: 5, Count: 2, Data: []byte{0}}); err == nil {
		t.Error("want an error for more answers than guesses")
	}
	for i, want := range []string{"a", "bc", "d", "e", ""} {
		if got := string(r.body(i)); got != want {
			t.Errorf("answer %d: want %q, got %q", i, want, got)
		}
	}
}

// A sub-task is sent again if a new agent process does not know it. By then its guesses may have been dropped.
func TestDroppedGuessesAreNotSentAgain(t *testing.T) {
	c := &conn{f: &Fleet{}, quic: &packetCounter{}}
	r := &Reading{Tasks: [][]byte{[]byte("a"), []byte("b")}, Agent: c.quic.Peer()}
	if r.begin(c, wire.TaskID{}) == nil || !r.sentOver(c) {
		t.Fatal("want the guesses sent the first time")
	}
	if got := r.begin(c, wire.TaskID{}); got != nil {
		t.Errorf("want no guesses the second time, got %q", got)
	}
	if r.sentOver(c) || !r.ended {
		t.Error("want no answers expected after the second time")
	}
}
