// Package compress makes byte strings smaller that travel or are kept, where that pays.
package compress

import (
	"errors"
	"sync"

	"github.com/klauspost/compress/zstd"
)

// How a byte string is encoded, which its first byte says. Numbers are never reused.
const (
	plain byte = 0
	zstd1 byte = 1
)

// worthwhile is the size from which compressing pays.
const worthwhile = 512

// window is how far back the encoder looks. It bounds what it keeps in memory.
const window = 256 << 10

// Both are safe for concurrent use, and made when they are first needed. Their options
// cannot fail.
var (
	encoder = sync.OnceValue(func() *zstd.Encoder {
		e, _ := zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(1), zstd.WithWindowSize(window), zstd.WithLowerEncoderMem(true))
		return e
	})
	decoder = sync.OnceValue(func() *zstd.Decoder {
		d, _ := zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderLowmem(true), zstd.WithDecodeAllCapLimit(true))
		return d
	})
)

// Encode returns b encoded for Decode.
func Encode(b []byte) []byte {
	if len(b) >= worthwhile {
		if z := encoder().EncodeAll(b, []byte{zstd1}); len(z) < len(b) {
			return z
		}
	}
	return append(append(make([]byte, 0, 1+len(b)), plain), b...)
}

var errMalformed = errors.New("malformed compressed data")

// Decode returns what Encode was given. It refuses more than limit bytes before it makes
// room for them.
func Decode(b []byte, limit int) ([]byte, error) {
	if len(b) == 0 {
		return nil, errMalformed
	}
	kind, b := b[0], b[1:]
	switch kind {
	case plain:
		if len(b) > limit {
			return nil, errMalformed
		}
		return b, nil
	case zstd1:
		var h zstd.Header
		if err := h.Decode(b); err != nil || !h.HasFCS || h.FrameContentSize > uint64(limit) {
			return nil, errMalformed
		}
		out, err := decoder().DecodeAll(b, make([]byte, 0, h.FrameContentSize))
		if err != nil || len(out) > limit {
			return nil, errMalformed
		}
		return out, nil
	}
	return nil, errMalformed
}
