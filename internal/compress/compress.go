// Package compress compresses byte strings for transfer or storage, unless they are small or would not shrink.
package compress

import (
	"errors"
	"math"
	"sync"

	"github.com/klauspost/compress/zstd"
)

// Encodings of a byte string, stored in its first byte. Numbers are never reused.
const (
	plain byte = 0
	zstd1 byte = 1
)

// minSize is the smallest size that is compressed.
const minSize = 512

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
	if len(b) >= minSize {
		if z := encoder().EncodeAll(b, []byte{zstd1}); len(z) < len(b) {
			return z
		}
	}
	return append(append(make([]byte, 0, 1+len(b)), plain), b...)
}

var errMalformed = errors.New("malformed compressed data")

// Decode reverses Encode. It rejects a result of more than limit bytes before allocating it.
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

// DecodedSize returns the size of what Decode makes of b, unless b is malformed.
func DecodedSize(b []byte) int {
	var h zstd.Header
	if len(b) > 0 && b[0] == zstd1 && h.Decode(b[1:]) == nil {
		return int(min(h.FrameContentSize, math.MaxInt32))
	}
	return len(b)
}
