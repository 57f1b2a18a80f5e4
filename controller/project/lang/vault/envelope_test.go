package vault

import (
	"bytes"
	"encoding/hex"
	"io"
	"runtime"
	"strings"
	"testing"
	"testing/iotest"

	"volant/internal/py/value"
)

func allocated(f func()) int {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f()
	runtime.ReadMemStats(&after)
	return int(after.TotalAlloc - before.TotalAlloc)
}

func TestLargeTextIsInMemoryOnce(t *testing.T) {
	s := Secret{Key: []byte("pw")}
	v, plain := New(s), bytes.Repeat([]byte("0123456789\n"), 400_000)
	data, err := v.Encrypt(plain, s, "", nil)
	if err != nil {
		t.Fatal(err)
	}
	if n := allocated(func() {
		sealed, _ := v.Seal(plain, s, "", nil)
		if n, err := sealed.WriteTo(io.Discard); err != nil || n != sealed.Size() || n != int64(len(data)) {
			t.Errorf("wrote %d bytes, announced %d, want %d: %v", n, sealed.Size(), len(data), err)
		}
	}); n > len(plain)/2 {
		t.Errorf("encrypting %d bytes allocated %d", len(plain), n)
	}
	if n := allocated(func() {
		if got, err := v.Decrypt(data, ""); err != nil || !bytes.Equal(got, plain) {
			t.Errorf("got %d of %d bytes: %v", len(got), len(plain), err)
		}
	}); n > len(plain)*5/4 {
		t.Errorf("decrypting %d bytes allocated %d", len(plain), n)
	}
}

func TestEncryptionEqualsAnsibleVault(t *testing.T) {
	s := Secret{Key: []byte("one")}
	v := New(s)
	env, _ := ReadEnvelope(strings.NewReader(recorded), 0)
	plain, _, err := v.OpenEnvelope(env, value.Pos{})
	if err != nil {
		t.Fatal(err)
	}
	if got, err := v.Encrypt(plain, s, "", env.fields[0].out); err != nil || string(got) != recorded {
		t.Errorf("got %s, %v", got, err)
	}
}

func TestEnvelopeIsReadInAnyPieces(t *testing.T) {
	const head = "$ANSIBLE_VAULT;1.1;AES256\n"
	wrapped := func(inner string) string { return head + hex.EncodeToString([]byte(inner)) }
	v := New(Secret{Key: []byte("other")}, Secret{Key: []byte("one")})
	for data, want := range map[string]string{
		recorded: "",
		strings.ReplaceAll(recorded, "\n", "\r\n"):                    "",
		strings.ReplaceAll(recorded, "\n", "\r"):                      "",
		head + strings.ReplaceAll(recorded[len(head):], "\n6", "6\n"): "",
		recorded + "é":         "not vault encrypted",
		recorded + "x":         "Odd-length string",
		recorded + "xx":        "Non-hexadecimal digit",
		"$ANSIBLE_VAULT;1.1":   "envelope format error",
		head:                   "expected 3, got 1",
		wrapped("00\n00"):      "expected 3, got 2",
		wrapped("00\n00\n0\n"): "Non-hexadecimal digit",
		wrapped("00\n00\n00"):  "Decryption failed",
	} {
		for _, r := range []io.Reader{strings.NewReader(data), iotest.OneByteReader(strings.NewReader(data))} {
			env, _ := ReadEnvelope(r, 0)
			_, _, err := v.OpenEnvelope(env, value.Pos{})
			if (err == nil) != (want == "") || (err != nil && !strings.Contains(err.Error(), want)) {
				t.Errorf("%q: got %v, want %q", data, err, want)
			}
		}
	}
}
