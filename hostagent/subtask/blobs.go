package subtask

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"

	"github.com/klauspost/compress/zstd"

	"volant/stage"
	"volant/wire"
)

// fetch is stage.Fetch over the conversation. Its error is ErrWithdrawn when the link
// fails.
func (t *Conversation) fetch(ctx context.Context, want []stage.Hash, each func(i int, r io.Reader) error) error {
	for len(want) > 0 {
		n := min(len(want), wire.MaxWant)
		if err := t.Send(&wire.Want{Hashes: want[:n]}); err != nil {
			return t.withdrawn(ctx, err)
		}
		var failed error // the other blobs are read, too: they are on their way
		for i, h := range want[:n] {
			b := &blobReader{t: t, hash: h}
			err := b.open()
			if err == nil && failed == nil {
				failed = each(i, b)
			}
			derr := b.drain()
			if err == nil {
				err = derr
			}
			switch {
			case errors.Is(err, errNoBlob):
				if failed == nil {
					failed = err
				}
			case err != nil:
				return t.withdrawn(ctx, err)
			}
		}
		if failed != nil {
			return failed
		}
		want, each = want[n:], withOffset(each, n)
	}
	return nil
}

func withOffset(each func(int, io.Reader) error, n int) func(int, io.Reader) error {
	return func(i int, r io.Reader) error { return each(i+n, r) }
}

// errNoBlob says that the controller could not send a blob.
var errNoBlob = errors.New("the controller could not send a file")

func noBlob(m *wire.NoBlob) error {
	if m.Lost {
		return ErrWithdrawn
	}
	return fmt.Errorf("%w: %s", errNoBlob, m.Text)
}

// decoders holds unused decoders. They have buffers, but no goroutines.
var decoders sync.Pool

// blobReader reads the content of one blob from the conversation.
type blobReader struct {
	t    *Conversation
	hash stage.Hash
	buf  []byte
	last bool
	err  error
	dec  *zstd.Decoder
}

// open reads the message that begins the blob.
func (b *blobReader) open() error {
	m, err := b.t.Next()
	if err != nil {
		b.last = true
		return err
	}
	switch m := m.(type) {
	case *wire.NoBlob:
		b.last = true
		return noBlob(m)
	case *wire.Blob:
		if m.Hash != b.hash {
			return errors.New("received a blob out of order")
		}
		if m.Encoding == wire.EncodingZstd {
			if b.dec, _ = decoders.Get().(*zstd.Decoder); b.dec != nil {
				return b.dec.Reset(pieces{b})
			}
			b.dec, err = zstd.NewReader(pieces{b}, zstd.WithDecoderConcurrency(1),
				zstd.WithDecoderMaxMemory(16<<20), zstd.WithDecoderMaxWindow(8<<20))
			return err
		}
		if m.Encoding != wire.EncodingPlain {
			return fmt.Errorf("unknown encoding %d of a blob", m.Encoding)
		}
		return nil
	}
	b.last = true
	return fmt.Errorf("got %s, expected a blob", m.Kind())
}

// Read returns decoded content.
func (b *blobReader) Read(p []byte) (int, error) {
	if b.dec != nil {
		return b.dec.Read(p)
	}
	return pieces{b}.Read(p)
}

// drain skips what was not read and releases the decoder.
func (b *blobReader) drain() error {
	for !b.last && b.err == nil {
		b.fill()
	}
	if b.dec != nil && b.dec.Reset(nil) == nil {
		decoders.Put(b.dec)
		b.dec = nil
	}
	return b.err
}

func (b *blobReader) fill() {
	m, err := b.t.Next()
	switch m := m.(type) {
	case *wire.Data:
		b.buf, b.last = m.Data, m.Last
		b.t.CountContent(len(m.Data))
	case *wire.NoBlob:
		b.last, b.err = true, noBlob(m)
	default:
		if err == nil {
			err = fmt.Errorf("%s within a blob", m.Kind())
		}
		b.last, b.err = true, err
	}
}

// pieces reads the blob as it is sent, maybe compressed.
type pieces struct{ *blobReader }

func (b pieces) Read(p []byte) (int, error) {
	for len(b.buf) == 0 {
		if b.err != nil {
			return 0, b.err
		}
		if b.last {
			return 0, io.EOF
		}
		b.fill()
	}
	n := copy(p, b.buf)
	b.buf = b.buf[n:]
	return n, nil
}
