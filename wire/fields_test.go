package wire

import (
	"bytes"
	"testing"

	"github.com/fxamacker/cbor/v2"
)

// Keys and field counts of 24 and above take a second byte.
func TestFieldsEncodeEveryKeyAndCount(t *testing.T) {
	library, err := cbor.CoreDetEncOptions().EncMode()
	if err != nil {
		t.Fatal(err)
	}
	for _, keys := range [][2]int{{1, 23}, {24, 24}, {255, 255}, {0, 23}, {1, 25}, {1, 255}, {0, 255}} {
		f, fields := NewFields([]byte("prefix")), map[uint64]int64{}
		for k := keys[0]; k <= keys[1]; k++ {
			f.IntAlways(byte(k), int64(-k))
			fields[uint64(k)] = int64(-k)
		}
		want, err := library.Marshal(fields)
		if err != nil {
			t.Fatal(err)
		}
		if !bytes.Equal(f.B, append([]byte("prefix"), want...)) {
			t.Errorf("keys %v: got %x, want the prefix and %x", keys, f.B, want)
		}
		read := 0
		err = Parse(want, func(p *Parser, key uint64) error {
			read++
			_, err := p.Int(fields[key], fields[key])
			return err
		})
		if err != nil || read != len(fields) {
			t.Errorf("keys %v: read %d fields (%v), want %d", keys, read, err, len(fields))
		}
	}
}

func TestTaskSkipsUnknownHighKeys(t *testing.T) {
	f := NewFields(nil)
	f.Text(2, "ping")
	for k := 200; k <= 255; k++ {
		f.Texts(byte(k), []string{"unknown"})
	}
	var task Task
	if err := task.ParseBody(f.B); err != nil || task.Module != "ping" {
		t.Errorf("got module %q (%v), want ping", task.Module, err)
	}
}
