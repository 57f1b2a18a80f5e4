package journal

import (
	"encoding/hex"
	"slices"
	"strings"
	"testing"

	"volant/internal/py"
	"volant/internal/py/value"
	"volant/wire"
)

func TestLinesAreNotStoredBesideTheirText(t *testing.T) {
	text := strings.Repeat("a line of output\r\nand another\n", 100)
	lines := py.SplitLines(text, false)
	for name, c := range map[string]struct {
		lines []string
		once  bool
	}{
		"of the text": {lines, true},
		"fewer":       {lines[:len(lines)-1], false},
		"more":        {append(slices.Clip(lines), ""), false},
		"others":      {append([]string{"other"}, lines[1:]...), false},
	} {
		result := value.DictOf("stdout_lines", value.Strings(c.lines...), "stdout", text)
		packed, err := Pack(result)
		if err != nil {
			t.Fatal(err)
		}
		stored, err := wire.EncodeValue(packed)
		if once := len(stored) < len(text)+100; err != nil || once != c.once {
			t.Errorf("%s: %d bytes of output take %d, %v", name, len(text), len(stored), err)
		}
		if got := unpacked(t, stored); value.Repr(got) != value.Repr(result) {
			t.Errorf("%s: got %s", name, value.Repr(got))
		}
	}
}

func TestStoredReferenceToLines(t *testing.T) {
	stored, _ := hex.DecodeString("a2667374646f757463610a626c7374646f75745f6c696e6573d96b08820a667374646f7574")
	if got, want := value.Repr(unpacked(t, stored)), `{'stdout': 'a\nb', 'stdout_lines': ['a', 'b']}`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func unpacked(t *testing.T, stored []byte) any {
	t.Helper()
	v, err := wire.DecodeValue(stored)
	if err == nil {
		v, err = Unpacker{}.Value(v)
	}
	if err != nil {
		t.Fatal(err)
	}
	return v
}
