package secrets

import (
	"bytes"
	"crypto/hkdf"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"

	"filippo.io/age"
	"golang.org/x/sys/unix"

	"volant/controller/server/setup/settings"
	"volant/controller/server/storage/datadir"
	"volant/controller/server/storage/store"
	"volant/internal/atomicfile"
	"volant/internal/filelock"
	"volant/internal/source"
)

// SealedName is the file with the sealed secrets.
const SealedName = "secrets.age"

// maxSealed bounds all sealed secrets together.
const maxSealed = 16 << 20

// Entry is a sealed secret.
type Entry struct {
	Projects []string `json:"projects"`
	Text     []byte   `json:"text"`
}

// Sealed holds the sealed secrets of a data directory. The server and commands may use them concurrently.
type Sealed struct {
	dir, path, key string
	settings       *settings.Settings
	db             *store.DB // nil: they are in the file at path
	unwrapped      atomic.Pointer[fileKey]
}

// fileKey is the symmetric key of one version of the sealed secrets. It opens no other version.
type fileKey struct {
	source [2][sha256.Size]byte // the digests of the key file and of the encrypted secrets
	key    []byte
}

// NewSealed returns the sealed secrets of a data directory.
func NewSealed(dir string, s *settings.Settings) *Sealed {
	sealed := &Sealed{dir: dir, path: filepath.Join(dir, SealedName), key: s.SealKeyPath(dir), settings: s}
	// A backup has the key in the directory, wherever it was before.
	if _, err := os.Stat(sealed.key); errors.Is(err, fs.ErrNotExist) {
		own := filepath.Join(dir, settings.SealKeyName)
		if _, err := os.Stat(own); err == nil {
			sealed.key = own
		}
	}
	return sealed
}

// Key is the file with the key.
func (s *Sealed) Key() string { return s.key }

func (s *Sealed) read(project, name string) (string, error) {
	all, err := s.All()
	if err != nil {
		return "", err
	}
	e, ok := all[name]
	if !ok || !slices.Contains(e.Projects, project) {
		return "", ErrUnknown
	}
	return string(e.Text), nil
}

// All opens the sealed secrets.
func (s *Sealed) All() (map[string]Entry, error) {
	all, _, err := s.open()
	takeIdentities(all)
	return all, err
}

// open returns the secrets, and how they are stored.
func (s *Sealed) open() (all map[string]Entry, encrypted []byte, err error) {
	encrypted, err = s.load()
	if errors.Is(err, fs.ErrNotExist) {
		return map[string]Entry{}, nil, nil
	}
	if err != nil {
		return nil, nil, fmt.Errorf("decrypting the stored secrets: %w", err)
	}
	all, err = s.decrypt(encrypted)
	return all, encrypted, err
}

func (s *Sealed) decrypt(b []byte) (map[string]Entry, error) {
	out := map[string]Entry{}
	key, err := s.unwrap(b)
	if err != nil {
		return nil, err
	}
	r, err := age.Decrypt(bytes.NewReader(b), age.NewInjectedFileKeyIdentity(key))
	if err == nil {
		b, err = io.ReadAll(io.LimitReader(r, maxSealed))
	}
	if err == nil {
		err = json.Unmarshal(b, &out)
	}
	if err != nil {
		return nil, fmt.Errorf("the stored secrets are damaged: %w", err)
	}
	return out, nil
}

// unwrap returns the file key of encrypted secrets. The server reads them every few seconds, so it
// repeats the key exchange only after they or the key file have changed.
func (s *Sealed) unwrap(encrypted []byte) ([]byte, error) {
	text, err := readPrivate(s.key, s.settings)
	if err != nil {
		return nil, fmt.Errorf("decrypting the stored secrets: %w", err)
	}
	next := &fileKey{source: [2][sha256.Size]byte{sha256.Sum256(text), sha256.Sum256(encrypted)}}
	if last := s.unwrapped.Load(); last != nil && last.source == next.source {
		return last.key, nil
	}

	identity, err := s.parseIdentity(text)
	if err != nil {
		return nil, fmt.Errorf("decrypting the stored secrets: %w", err)
	}
	header, err := age.ExtractHeader(bytes.NewReader(encrypted))
	if err == nil {
		next.key, err = age.DecryptHeader(header, identity)
	}
	if errors.Is(err, age.ErrIncorrectIdentity) {
		return nil, fmt.Errorf("the key in %s cannot decrypt the stored secrets", s.key)
	}
	if err != nil {
		return nil, fmt.Errorf("the stored secrets are damaged: %w", err)
	}
	s.unwrapped.Store(next)
	return next.key, nil
}

// Change calls do to change the sealed secrets. The first change creates the key.
func (s *Sealed) Change(do func(all map[string]Entry) error) error {
	return s.change(func(all map[string]Entry) error {
		defer dropKeptOfRemoved(maps.Clone(all), all)
		defer maps.Copy(all, takeIdentities(all))
		return do(all)
	})
}

// locked calls do with the secrets, and keeps other commands from changing them meanwhile.
func (s *Sealed) locked(do func(all map[string]Entry, encrypted []byte) error) error {
	d, err := os.Open(s.dir)
	if err == nil {
		defer d.Close() //nolint:errcheck // only locked
		err = filelock.Lock(d)
	}
	if err != nil {
		return fmt.Errorf("opening the data directory: %w", err)
	}
	all, encrypted, err := s.open()
	if err != nil {
		return err
	}
	return do(all, encrypted)
}

func (s *Sealed) change(do func(all map[string]Entry) error) error {
	return s.locked(func(all map[string]Entry, encrypted []byte) error {
		if err := do(all); err != nil {
			return err
		}
		key, err := s.identity()
		if errors.Is(err, fs.ErrNotExist) { // without secrets either: All has opened them
			key, err = s.newKey()
		}
		if err != nil {
			return fmt.Errorf("encrypting secrets: %w", err)
		}
		return s.write(&encrypted, all, key.Recipient())
	})
}

// Rekey seals the secrets with a new key. If it is interrupted at any point, the key on disk still opens them.
func (s *Sealed) Rekey() error { return s.locked(s.rekey) }

func (s *Sealed) rekey(all map[string]Entry, encrypted []byte) error {
	old, err := s.identity()
	if errors.Is(err, fs.ErrNotExist) {
		return errors.New("there is no encryption key yet, because no secret has been stored")
	}
	if err != nil {
		return fmt.Errorf("changing the encryption key: %w", err)
	}
	if err := unix.Access(filepath.Dir(s.key), unix.W_OK); err != nil {
		return fmt.Errorf("%s cannot be replaced here: %w", s.key, err)
	}
	key, err := age.GenerateX25519Identity()
	if err == nil {
		err = s.write(&encrypted, all, old.Recipient(), key.Recipient())
	}
	if err == nil {
		err = s.writeKey(key)
	}
	if err != nil {
		return fmt.Errorf("changing the encryption key: %w", err)
	}
	return s.write(&encrypted, all, key.Recipient())
}

// write replaces the secrets that were stored as encrypted, and updates that.
func (s *Sealed) write(encrypted *[]byte, all map[string]Entry, to ...age.Recipient) error {
	text, err := json.Marshal(all)
	if err == nil && len(text) > maxSealed {
		err = fmt.Errorf("their total size exceeds %d MB", maxSealed>>20)
	}
	var sealed bytes.Buffer
	var w io.WriteCloser
	if err == nil {
		w, err = age.Encrypt(&sealed, to...)
	}
	if err == nil {
		_, err = w.Write(text)
	}
	if err == nil {
		err = w.Close()
	}
	if err == nil {
		err = s.save(*encrypted, sealed.Bytes())
		*encrypted = sealed.Bytes()
	}
	if err != nil {
		return fmt.Errorf("encrypting secrets: %w", err)
	}
	return nil
}

// put writes a file of the server's user, whoever runs the command.
func (s *Sealed) put(path string, text []byte) error {
	if err := atomicfile.Write(path, text, atomicfile.Options{Mode: 0o600, Anew: true, Sync: true}); err != nil {
		return err
	}
	return datadir.Own(s.dir, path)
}

// identity returns the key, or fs.ErrNotExist.
func (s *Sealed) identity() (*age.X25519Identity, error) {
	b, err := readPrivate(s.key, s.settings)
	if err != nil {
		return nil, err
	}
	return s.parseIdentity(b)
}

func (s *Sealed) parseIdentity(b []byte) (*age.X25519Identity, error) {
	for line := range strings.Lines(string(source.UTF8(b))) { // as age-keygen writes it, with comments
		if line = strings.TrimSpace(line); line != "" && line[0] != '#' {
			key, err := age.ParseX25519Identity(line)
			if err != nil {
				return nil, errors.New(s.key + " contains no age key") // its own text may show the line
			}
			return key, nil
		}
	}
	return nil, errors.New(s.key + " contains no key")
}

func (s *Sealed) newKey() (*age.X25519Identity, error) {
	key, err := age.GenerateX25519Identity()
	if err != nil {
		return nil, err
	}
	return key, s.writeKey(key)
}

func (s *Sealed) writeKey(key *age.X25519Identity) error {
	return s.put(s.key, []byte("# The key of "+s.path+"\n"+key.String()+"\n"))
}

// Derive returns a secret for a purpose. Servers with the same seal key get the same one. It
// makes the seal key if there is none yet.
func (s *Sealed) Derive(purpose string) ([]byte, error) {
	key, err := s.identity()
	if errors.Is(err, fs.ErrNotExist) {
		if _, err = s.All(); err == nil { // else there are secrets whose key is missing
			key, err = s.newKey()
		}
	}
	if err != nil {
		return nil, fmt.Errorf("reading the encryption key: %w", err)
	}
	return hkdf.Key(sha256.New, []byte(key.String()), nil, purpose, sha256.Size)
}
