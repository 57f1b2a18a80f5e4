package bootstrap

import (
	"crypto/sha256"
	"encoding/hex"
	"sync"
	"sync/atomic"

	"github.com/klauspost/compress/zstd"
)

// gzipUploads is how many hosts get the agent as it is embedded. zstd unpacks several times
// faster, but repacking costs the controller about what it saves two hosts.
const gzipUploads = 2

// repacked is an agent compressed by zstd. All copies of a Binary share it.
type repacked struct {
	uploads atomic.Int64 // to hosts that have zstd
	once    sync.Once    // fills data
	data    []byte       // nil: use gzip
}

// packedFor returns the compressed agent for a host, and the line that tells upload.sh which
// program unpacks it.
func (b Binary) packedFor(p *probed) (packing string, data []byte) {
	if r := b.repacked; r != nil && p.zstd && r.uploads.Add(1) > gzipUploads {
		r.once.Do(func() { r.data = b.repack() })
		if r.data != nil {
			return "zstd\n", r.data
		}
	}
	return "gzip\n", b.Gzip
}

// repack checks the agent's digest, so that hosts only have to check zstd's checksum. It returns
// nil for a damaged agent, which the upload by gzip then reports.
func (b Binary) repack() []byte {
	raw, err := b.raw()
	if sum := sha256.Sum256(raw); err != nil || hex.EncodeToString(sum[:]) != b.SHA256 {
		return nil
	}
	// A small window stays in the host's processor cache, and costs few bytes.
	w, err := zstd.NewWriter(nil, zstd.WithEncoderCRC(true), zstd.WithEncoderConcurrency(1), zstd.WithWindowSize(512<<10), zstd.WithSingleSegment(false))
	if err != nil {
		return nil
	}
	return w.EncodeAll(raw, make([]byte, 0, len(b.Gzip)))
}
