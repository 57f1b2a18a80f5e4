package quicklogin

import (
	"bufio"
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"sync"
)

// maxPacket bounds a packet, as in OpenSSH.
const maxPacket = 256 << 10

// transport sends and receives packets (RFC 4253, section 6).
type transport struct {
	conn net.Conn
	r    *bufio.Reader
	c    *Config
	in   direction // of whoever reads

	mu  sync.Mutex // guards out and the order of packets; held while keys are exchanged
	out direction

	clientVersion, serverVersion string
	sessionID                    []byte // nil until the first keys are agreed
	hostKey                      []byte // that the server proved then
}

// direction encrypts packets one way: AES-GCM as in OpenSSH's PROTOCOL, section 1.6. Its zero
// value leaves them in the clear.
type direction struct {
	aead  cipher.AEAD
	nonce []byte // 4 fixed bytes and a counter
}

func newDirection(key, nonce []byte) (direction, error) {
	block, err := aes.NewCipher(key)
	if err != nil {
		return direction{}, err
	}
	aead, err := cipher.NewGCM(block)
	return direction{aead, nonce}, err
}

// count goes on to the next packet's nonce.
func (d *direction) count() {
	binary.BigEndian.PutUint64(d.nonce[4:], binary.BigEndian.Uint64(d.nonce[4:])+1)
}

// appendPacket appends payload as a packet.
func (d *direction) appendPacket(b, payload []byte) []byte {
	block, unencrypted := 8, 4
	if d.aead != nil {
		block, unencrypted = aes.BlockSize, 0 // the length is not encrypted, and not counted
	}
	padding := block - (unencrypted+1+len(payload))%block
	if padding < 4 {
		padding += block
	}
	start := len(b)
	b = binary.BigEndian.AppendUint32(b, uint32(1+len(payload)+padding))
	b = append(append(b, byte(padding)), payload...)
	b = append(b, make([]byte, padding)...)
	_, _ = rand.Read(b[len(b)-padding:]) // never fails
	if d.aead == nil {
		return b
	}
	length, plain := b[start:start+4], b[start+4:]
	b = d.aead.Seal(b[:start+4], d.nonce, plain, length)
	d.count()
	return b
}

// write sends packets together.
func (t *transport) write(payloads ...[]byte) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.writeLocked(payloads...)
}

func (t *transport) writeLocked(payloads ...[]byte) error {
	size := 0
	for _, p := range payloads {
		size += len(p) + 64 // length, padding and what protects it
	}
	buffer := writeBuffers.Get().(*[]byte) //nolint:forcetypeassert // nothing else is stored
	defer writeBuffers.Put(buffer)
	*buffer = slices.Grow((*buffer)[:0], size)
	b := *buffer
	for _, p := range payloads {
		b = t.out.appendPacket(b, p)
	}
	_, err := t.conn.Write(b)
	return err
}

// read returns the payload of the next packet, at least one byte.
func (t *transport) read() ([]byte, error) {
	var length [4]byte
	if _, err := io.ReadFull(t.r, length[:]); err != nil {
		return nil, err
	}
	n := int(binary.BigEndian.Uint32(length[:]))
	if n < 6 || n > maxPacket {
		return nil, fmt.Errorf("ssh: a packet of %d bytes", n)
	}
	if t.in.aead != nil {
		n += t.in.aead.Overhead()
	}
	b := make([]byte, n)
	if _, err := io.ReadFull(t.r, b); err != nil {
		return nil, err
	}
	if t.in.aead != nil {
		var err error
		if b, err = t.in.aead.Open(b[:0], t.in.nonce, b, length[:]); err != nil {
			return nil, fmt.Errorf("ssh: a packet was changed on its way: %w", err)
		}
		t.in.count()
	}
	padding := int(b[0])
	if padding < 4 || padding+2 > len(b) {
		return nil, errors.New("ssh: a packet with wrong padding")
	}
	return b[1 : len(b)-padding], nil
}

// appendString appends s as SSH writes strings.
func appendString(b, s []byte) []byte {
	return append(binary.BigEndian.AppendUint32(b, uint32(len(s))), s...)
}

// writeBuffers save an allocation for each packet of an upload. What stays in them is encrypted.
var writeBuffers = sync.Pool{New: func() any { return new([]byte) }}
