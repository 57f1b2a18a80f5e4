package native

import (
	"context"
	"crypto/md5"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha512"
	"encoding/hex"
	"errors"
	"hash"
	"io"
	"os"
	"sync"
)

// Hashes are the checksum algorithms by name.
var Hashes = map[string]func() hash.Hash{
	"md5": md5.New, "sha1": sha1.New, "sha224": sha256.New224, "sha256": sha256.New, "sha384": sha512.New384, "sha512": sha512.New,
}

// CopyBuffers are used by everything that streams a file.
var CopyBuffers = sync.Pool{New: func() any { return new([128 << 10]byte) }}

// Digest is the hash of a file's content in hexadecimal; it ends with ctx.
func Digest(ctx context.Context, path, algorithm string) (string, error) {
	f, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer f.Close() //nolint:errcheck // only read
	h := Hashes[algorithm]()
	b := CopyBuffers.Get().(*[128 << 10]byte)
	defer CopyBuffers.Put(b)
	for {
		n, err := f.Read(b[:])
		h.Write(b[:n])
		if errors.Is(err, io.EOF) {
			return hex.EncodeToString(h.Sum(nil)), nil
		}
		if err == nil {
			err = ctx.Err()
		}
		if err != nil {
			return "", err
		}
	}
}
