package explain

import (
	"encoding/json"
	"errors"
	"os"
	"strings"
	"sync"
	"sync/atomic"

	"volant/controller/engine/run"
	"volant/controller/project/lang/vault"
	"volant/controller/project/lang/yaml"
	"volant/controller/project/usererr"
	"volant/internal/py/value"
	"volant/internal/source"
)

// mask replaces vault content.
const mask = "********"

// secrets tracks vault content by its origin and not by its text, so that numbers, short
// strings and the results of filters are masked too.
type secrets struct {
	vault       *vault.Vault
	opened      atomic.Int64 // decryptions of any kind
	loaded      atomic.Int64 // those of them that loaded a file of the project
	inInventory bool         // inventory plugins may have seen vault content

	mu     sync.Mutex      // guards what follows: the loader reads files concurrently
	files  map[string]bool // whether each is encrypted
	locked error           // about the last file that could not be decrypted
	failed error           // about the last such value
}

var _ yaml.Decrypter = (*secrets)(nil)

func watchSecrets(p *run.Project) *secrets {
	s := &secrets{vault: p.Vault, files: map[string]bool{}}
	p.Files.Vault = s
	p.Masker.SetAutomatic(true) // for errors and warnings
	next := p.Vault.Opened
	p.Vault.Opened = func(plain []byte) {
		s.opened.Add(1)
		next(plain)
	}
	return s
}

// Decrypt implements yaml.Decrypter.
func (s *secrets) Decrypt(data []byte, file string) ([]byte, error) {
	plain, err := s.vault.Decrypt(data, file)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.files[file] = true
	if err != nil {
		s.locked = usererr.New(usererr.Parser, value.Pos{}, "cannot read the encrypted file %s: %s", file, err)
	} else {
		s.loaded.Add(1)
	}
	return plain, err
}

// DecryptString implements yaml.Decrypter.
func (s *secrets) DecryptString(ciphertext string, pos value.Pos) (string, error) {
	plain, err := s.vault.DecryptString(ciphertext, pos)
	if err != nil {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.failed = usererr.New(usererr.Generic, value.Pos{}, "cannot read the encrypted value at %s: %s", value.Pos{File: pos.File, Line: pos.Line}, err)
	}
	return plain, err
}

// used counts the decryptions that templates caused.
func (s *secrets) used() int64 { return s.opened.Load() - s.loaded.Load() }

// lockedFile returns and clears the error about a file that could not be decrypted.
func (s *secrets) lockedFile() error { return s.take(&s.locked) }

// lockedValue is lockedFile for an inline value.
func (s *secrets) lockedValue() error { return s.take(&s.failed) }

func (s *secrets) take(from *error) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	err := *from
	*from = nil
	return err
}

// encrypted reports whether a file is vault content. Vars plugins decrypt files on their own.
func (s *secrets) encrypted(file string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	is, known := s.files[file]
	if !known {
		is = yaml.IsEncrypted(readRegular(file))
		s.files[file] = is
	}
	return is
}

func isRegular(file string) bool {
	info, err := os.Stat(file)
	return err == nil && info.Mode().IsRegular()
}

// readRegular returns the content of a regular file, or nil. A pipe cannot be read again.
func readRegular(file string) []byte {
	if !isRegular(file) {
		return nil
	}
	data, _ := source.Read(nil, file, yaml.MaxSize) // nil after an error
	return data
}

// written encodes an unrendered value without its vault content.
func written(v any, secret bool) json.RawMessage {
	if secret {
		return encode(mask)
	}
	return encode(mapLeaves(v, func(leaf any) any {
		if _, ok := leaf.(*value.Vault); ok {
			return mask
		}
		return leaf
	}))
}

// mapLeaves copies lists and mappings, and applies f to all else. It drops omitted entries.
func mapLeaves(v any, f func(any) any) any {
	switch v := v.(type) {
	case *value.List:
		out := &value.List{}
		for _, item := range v.Items {
			if item = mapLeaves(item, f); item != value.Omit {
				out.Items = append(out.Items, item)
			}
		}
		return out
	case *value.Dict:
		out := value.NewDict(v.Len())
		for k, item := range v.All() {
			if item = mapLeaves(item, f); item != value.Omit {
				out.Set(k, item)
			}
		}
		return out
	}
	return f(v)
}

// encode returns v as JSON. What JSON cannot express becomes a string.
func encode(v any) json.RawMessage {
	style := value.JSONStyle{Indent: -1, Raw: true, NoNaN: true, Default: func(v any) (any, error) { return value.Str(v), nil }}
	text, err := value.EncodeJSON(v, style)
	if err != nil || !json.Valid([]byte(text)) {
		quoted, _ := json.Marshal(value.Str(v)) // cannot fail for a string
		return quoted
	}
	return json.RawMessage(text)
}

// decryptionFailure returns the file that a lookup failed to decrypt, with the reason, or "".
func decryptionFailure(err error) string {
	for ; err != nil; err = errors.Unwrap(err) {
		e, ok := errors.AsType[*usererr.Error](err)
		if ok && e.Pos.File != "" && (e.Msg == vault.NoSecrets || strings.HasPrefix(e.Msg, "Decryption failed")) {
			return e.Pos.File + ": " + e.Msg
		}
	}
	return ""
}
