package yaml

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"unicode/utf8"

	"volant/controller/project/compat"
	"volant/controller/project/usererr"
	"volant/internal/fileid"
	"volant/internal/py/value"
	"volant/internal/source"
)

// Decrypter decrypts vault data; controller/project/lang/vault implements it.
type Decrypter interface {
	// Decrypt returns the text of data, which is encrypted; file is for messages.
	Decrypt(data []byte, file string) ([]byte, error)
	// DecryptString returns the text of an inline encrypted value.
	DecryptString(ciphertext string, pos value.Pos) (string, error)
}

// Files reads the operator's files: decrypted when encrypted, parsed once per version. It
// is safe for concurrent use; what LoadFile returns is shared and must not be
// changed.
type Files struct {
	Vault      Decrypter // nil refuses encrypted files
	Sink       usererr.Sink
	Duplicates Duplicates
	// NumberJSON is that of Options.
	NumberJSON bool
	// Seen, if set, is called for every file that is read, with its bytes as they are on disk.
	Seen func(path string, data []byte)
	// Secret, if set, is called with the plaintext of each encrypted file.
	Secret func(v any)
	// Done, when closed, ends the waiting for pipes; nil waits forever.
	Done <-chan struct{}
	// NoFastPaths turns off Prefetch, and has files read where their metadata would be compared.
	NoFastPaths bool
	// Behavior selects the wording of errors.
	Behavior compat.Behavior

	mu         sync.RWMutex // guards the maps
	prefetched map[string]*prefetched
	latest     map[string]*loaded // the version that was read last
	pinned     map[string]*loaded // the version that counts for the rest of the run
}

type loaded struct {
	v         any
	encrypted bool
	err       error
	said      atomic.Pointer[notes] // nil once it was shown
	digest    [sha256.Size]byte
	id        fileid.ID // zero: only the content shows whether the file has changed
	stream    bool      // a pipe or device, which can be read only once
}

// notes buffers the messages about a file until they are reported.
type notes []func(usererr.Sink)

func (n *notes) Warning(err error) {
	*n = append(*n, func(s usererr.Sink) { s.Warning(err) })
}

func (n *notes) Deprecated(d usererr.Deprecation) {
	*n = append(*n, func(s usererr.Sink) { s.Deprecated(d) })
}

func (n *notes) Verbose(level int, msg string) {
	*n = append(*n, func(s usererr.Sink) { s.Verbose(level, msg) })
}

// IsEncrypted reports whether data begins with a vault header.
func IsEncrypted(data []byte) bool { return bytes.HasPrefix(data, []byte("$ANSIBLE_VAULT")) }

// Read returns a file's bytes, decrypted, and whether it was encrypted.
func (f *Files) Read(path string) (data []byte, encrypted bool, err error) {
	data, err = source.Read(f.Done, path, MaxSize)
	switch {
	case errors.Is(err, context.Canceled):
		return nil, false, err
	case len(data) > MaxSize:
		return nil, false, &usererr.Error{Msg: fmt.Sprintf("The file %q is larger than %d bytes.", path, MaxSize)}
	case errors.Is(err, fs.ErrNotExist) && f.Behavior.Has(compat.LoadErrorsReworded):
		return nil, false, &usererr.Error{
			Kind: usererr.NotFound, Class: "AnsibleFileNotFound", Cause: osError(err, path),
			Msg:  "Unable to retrieve file contents. Could not find or access '" + path + "' on the Ansible Controller.",
			Help: "If you are using a module and expect the file to exist on the remote, see the remote_src option.",
		}
	case errors.Is(err, fs.ErrNotExist):
		e := usererr.Unreadable(path, f.Behavior)
		e.Kind, e.Class, e.Cause = usererr.NotFound, "AnsibleFileNotFound", osError(err, path)
		return nil, false, e
	case err != nil:
		return nil, false, &usererr.Error{
			Kind: usererr.Parser, Cause: osError(err, path),
			Msg: "An error occurred while trying to read the file " + value.Repr(path) + ".",
		}
	}
	if f.Seen != nil {
		f.Seen(path, data)
	}
	if !IsEncrypted(data) {
		return data, false, nil
	}
	if f.Vault == nil {
		return nil, true, &usererr.Error{Msg: "Attempting to decrypt but no vault secrets found.", Pos: value.Pos{File: path}}
	}
	data, err = f.Vault.Decrypt(data, path)
	return data, true, err
}

// osError is Python's text of an operating system error about a file.
func osError(err error, path string) error {
	var pe *fs.PathError
	if !errors.As(err, &pe) {
		return err
	}
	var code syscall.Errno
	if !errors.As(pe.Err, &code) {
		return err
	}
	return errors.New(value.Errno(code) + ": " + value.Repr(path))
}

// Options are the options with which a file of the operator is read.
func (f *Files) options(file string, redacted bool, sink usererr.Sink) Options {
	o := Options{File: file, Trusted: true, Sink: sink, Duplicates: f.Duplicates, Redacted: redacted, Confidential: redacted && f.Behavior.Has(compat.RedactsWholeError)}
	o.NumberJSON = f.NumberJSON
	o.AnyBytesInJSON = !f.Behavior.Has(compat.JSONNeedsUTF8)
	if f.Vault != nil {
		o.Decrypt = f.Vault.DecryptString
	}
	return o
}

// text is Read for a text file. It reports a deprecation if the content is not UTF-8.
func (f *Files) text(path string, sink usererr.Sink) (data []byte, encrypted bool, err error) {
	data, encrypted, err = f.Read(path)
	if err == nil && sink != nil && !utf8.Valid(data) {
		sink.Deprecated(usererr.Deprecation{Version: "2.23", Error: usererr.Error{
			Msg:  "File " + value.Repr(path) + " could not be decoded as 'utf-8'. Invalid content has been escaped.",
			Help: "This file must be UTF-8 encoded.",
		}})
	}
	return data, encrypted, err
}

// LoadFile reads and parses a file the operator wrote: its strings are
// trusted. encrypted says that its values must not be shown. As in ansible-core, the
// version that is first loaded counts for the rest of the run.
func (f *Files) LoadFile(path string) (v any, encrypted bool, err error) {
	l := f.load(path)
	f.pin(path, l)
	return f.withWarnings(l)
}

// LoadVarsFile is LoadFile for vars_files, of which only encrypted ones are kept.
func (f *Files) LoadVarsFile(path string) (v any, encrypted bool, err error) {
	l := f.load(path)
	if l.encrypted {
		f.pin(path, l)
	}
	return f.withWarnings(l)
}

// LoadCurrent is LoadFile for the version of the file that is there now.
func (f *Files) LoadCurrent(path string) (v any, encrypted bool, err error) {
	return f.withWarnings(f.current(path))
}

// LoadQuietly is LoadFile for looking ahead. It leaves warnings, and the choice of the
// version, to the LoadFile after it.
func (f *Files) LoadQuietly(path string) (v any, encrypted bool, err error) {
	l := f.load(path)
	return l.v, l.encrypted, l.err
}

// withWarnings shows the warnings about a file once.
func (f *Files) withWarnings(l *loaded) (v any, encrypted bool, err error) {
	if said := l.said.Swap(nil); said != nil && f.Sink != nil {
		for _, say := range *said {
			say(f.Sink)
		}
	}
	return l.v, l.encrypted, l.err
}

func (f *Files) pin(path string, l *loaded) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if l.err == nil && f.pinned[path] == nil {
		if f.pinned == nil {
			f.pinned = map[string]*loaded{}
		}
		f.pinned[path] = l
	}
}

func (f *Files) load(path string) *loaded {
	f.mu.RLock()
	l := f.pinned[path]
	f.mu.RUnlock()
	if l != nil {
		return l
	}
	return f.current(path)
}

// current parses a file unless it is the same as when it was last parsed.
func (f *Files) current(path string) *loaded {
	f.mu.RLock()
	last := f.latest[path]
	f.mu.RUnlock()
	info, err := os.Stat(path)
	id := fileid.Of(info)
	if last != nil && (last.stream || last.id == id && id != fileid.ID{}) {
		return last
	}
	l := &loaded{stream: err == nil && !info.Mode().IsRegular() && !info.IsDir()}
	settled := id.Settled()
	said := &notes{}
	var data []byte
	if data, l.encrypted, l.err = f.text(path, said); l.err == nil {
		l.digest = sha256.Sum256(data)
		if settled && !f.NoFastPaths && id.Size > 0 { // files of /proc have no size
			l.id = id
		}
		if last != nil && last.digest == l.digest && last.encrypted == l.encrypted {
			l.v, l.err, said = last.v, last.err, last.said.Swap(nil)
		} else if l.v = f.takePrefetched(path, data); l.v == nil {
			l.v, l.err = Load(data, f.options(path, l.encrypted, said))
		}
		if l.encrypted && f.Secret != nil {
			f.Secret(l.v)
		}
	}
	l.said.Store(said)
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.latest == nil {
		f.latest = map[string]*loaded{}
	}
	f.latest[path] = l
	return l
}

// LoadString parses text the operator wrote elsewhere (-e, a file already
// read); file is its path or description.
func (f *Files) LoadString(text, file string) (any, error) {
	return Load([]byte(text), f.options(file, false, f.Sink))
}

// LoadFresh is LoadFile without what was kept: the result is the caller's own.
func (f *Files) LoadFresh(path string) (any, error) {
	data, encrypted, err := f.text(path, f.Sink)
	if err != nil {
		return nil, err
	}
	return Load(data, f.options(path, encrypted, f.Sink))
}
