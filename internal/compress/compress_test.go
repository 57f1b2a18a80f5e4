package compress

import (
	"bytes"
	"testing"
)

func TestDecodeReversesEncode(t *testing.T) {
	for _, n := range []int{0, 1, minSize - 1, minSize, 1 << 20} {
		b := bytes.Repeat([]byte("text"), n/4+1)[:n]
		e := Encode(b)
		if got, err := Decode(e, n); err != nil || !bytes.Equal(got, b) {
			t.Errorf("%d bytes: %v", n, err)
		}
		if n >= minSize && len(e) > n/4 {
			t.Errorf("%d bytes became %d", n, len(e))
		}
		if n > 0 {
			if _, err := Decode(e, n-1); err == nil {
				t.Errorf("%d bytes pass a limit of one less", n)
			}
		}
	}
}

// TestLimitCoversSecondFrame: the size that the first frame announces bounds all that follows it, too.
func TestLimitCoversSecondFrame(t *testing.T) {
	b := append(Encode(make([]byte, 1024)), Encode(make([]byte, 1<<20))[1:]...)
	if out, err := Decode(b, 4<<20); err == nil {
		t.Errorf("%d bytes were decoded where 1024 were announced", len(out))
	}
}

func FuzzDecode(f *testing.F) {
	f.Add([]byte{})
	f.Add(Encode([]byte("short")))
	f.Add(Encode(make([]byte, 4096)))
	f.Fuzz(func(t *testing.T, b []byte) {
		if out, err := Decode(b, 1<<16); err == nil && len(out) > 1<<16 {
			t.Errorf("%d bytes", len(out))
		}
	})
}
