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
