package knownhosts

import (
	"bytes"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"

	"golang.org/x/crypto/ssh"

	"volant/internal/fileid"
)

// Status is the result of looking up a host's key in known_hosts files.
type Status int

// The values of Status.
const (
	Unknown Status = iota // there is no key for the host
	Known                 // this is the host's key, or its certificate is by an authority for the host
	Changed               // there are keys for the host, and this is none of them
	Revoked               // the key is marked as revoked
)

// Entry is the location of a key in a file.
type Entry struct {
	File string
	Line int // from 1
	Key  ssh.PublicKey
}

// DB looks up keys in known_hosts files. It reads a file again when it has changed. The zero value
// is ready; it is safe for concurrent use.
type DB struct {
	mu    sync.RWMutex // guards files and what they hold
	files map[string]*cached
}

type cached struct {
	*file
	id   fileid.ID // when it was read
	racy bool      // it had not settled then
}

// current reports whether the file is unchanged since it was read.
func (c *cached) current(st os.FileInfo) bool {
	return c != nil && !c.racy && c.id == fileid.Of(st)
}

// Name is how a host is written in known_hosts: in lower case, with its port if
// that is not 22.
func Name(host string, port int) string {
	host = strings.ToLower(host)
	if port == 22 {
		return host
	}
	return "[" + host + "]:" + strconv.Itoa(port)
}

// Host is what known_hosts files hold for one name.
type Host struct{ lines []*line }

// Lookup finds a name, as Name gives it, in files.
func (d *DB) Lookup(files []string, name string) Host {
	for _, path := range files {
		d.refresh(path)
	}
	d.mu.RLock()
	defer d.mu.RUnlock()
	var h Host
	for _, path := range files {
		if c := d.files[path]; c != nil {
			h.lines = append(h.lines, c.find(name)...)
		}
	}
	return h
}

// refresh reads a file that is new or has changed.
func (d *DB) refresh(path string) {
	st, err := os.Stat(path)
	d.mu.RLock()
	c := d.files[path]
	d.mu.RUnlock()
	if err == nil && c.current(st) || err != nil && c == nil {
		return
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if err != nil {
		delete(d.files, path)
		return
	}
	if d.files[path].current(st) { // another goroutine has read it
		return
	}
	if d.files == nil {
		d.files = map[string]*cached{}
	}
	id := fileid.Of(st)
	racy := !id.Settled()
	d.files[path] = &cached{load(path), id, racy}
}

// Check returns the status of the key that the host presented. A certificate is checked against the
// authorities alone. Where the status is Changed, entry is the last key that is known for the host.
func (h Host) Check(key ssh.PublicKey) (status Status, entry Entry) {
	cert, _ := key.(*ssh.Certificate)
	for _, l := range h.lines {
		switch {
		case l.marker == "revoked":
			if equal(l.key, key) || cert != nil && (equal(l.key, cert.Key) || equal(l.key, cert.SignatureKey)) {
				return Revoked, l.entry()
			}
		case status == Known, (cert != nil) != (l.marker == "cert-authority"):
		case cert != nil && equal(l.key, cert.SignatureKey), cert == nil && equal(l.key, key):
			status, entry = Known, l.entry()
		case cert == nil:
			status, entry = Changed, l.entry()
		}
	}
	return status, entry
}

// Types returns the types of the host's known keys. authority reports whether a certificate
// authority is known for it too.
func (h Host) Types() (types []string, authority bool) {
	for _, l := range h.lines {
		switch l.marker {
		case "":
			types = append(types, l.key.Type())
		case "cert-authority":
			authority = true
		}
	}
	return types, authority
}

func (l *line) entry() Entry { return Entry{l.file, l.number, l.key} }

func equal(a, b ssh.PublicKey) bool { return bytes.Equal(a.Marshal(), b.Marshal()) }

// Add appends a host's key to a file. hash hides the name.
func (d *DB) Add(path, name string, key ssh.PublicKey, hash bool) error {
	if hash {
		salt := make([]byte, 20)
		if _, err := rand.Read(salt); err != nil {
			return err
		}
		name = "|1|" + base64.StdEncoding.EncodeToString(salt) + "|" + base64.StdEncoding.EncodeToString(hashName(name, salt))
	}
	text := name + " " + string(ssh.MarshalAuthorizedKey(key))
	d.mu.Lock()
	defer d.mu.Unlock()
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	f, err := os.OpenFile(path, os.O_APPEND|os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return err
	}
	before, err := f.Stat()
	if err != nil {
		return errors.Join(err, f.Close())
	}
	end := make([]byte, 1)
	if before.Mode().IsRegular() && before.Size() > 0 {
		if _, err := f.ReadAt(end, before.Size()-1); err == nil && end[0] != '\n' {
			text = "\n" + text
		}
	}
	_, err = io.WriteString(f, text)
	after, serr := f.Stat()
	// Avoid reading the file again for each new host.
	if c := d.files[path]; err == nil && serr == nil && c != nil && c.id == fileid.Of(before) && after.Size() == before.Size()+int64(len(text)) {
		l := parse([]byte(text))
		l.file, l.number = path, c.lines+1
		c.add(l)
		c.lines++
		c.id, c.racy = fileid.Of(after), false
	}
	return errors.Join(err, f.Close())
}

// Describe returns the location of an entry, for messages.
func (e Entry) Describe() string { return fmt.Sprintf("%s:%d", e.File, e.Line) }
