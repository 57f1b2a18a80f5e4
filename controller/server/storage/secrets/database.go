package secrets

import (
	"bytes"
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"volant/controller/server/storage/store"
)

// In keeps the sealed secrets in db if several servers share it, and returns s. The key stays a
// file. db may be nil.
func (s *Sealed) In(db *store.DB) *Sealed {
	if db != nil && db.Shared() {
		s.db = db
	}
	return s
}

// In is Sealed.In for the sealed secrets of s.
func (s *Store) In(db *store.DB) *Store {
	s.sealed.In(db)
	return s
}

// load returns the encrypted secrets, or fs.ErrNotExist.
func (s *Sealed) load() ([]byte, error) {
	if s.db == nil {
		return os.ReadFile(s.path)
	}
	return stored(context.Background(), s.db) // the store has timeouts
}

func stored(ctx context.Context, db *store.DB) ([]byte, error) {
	body, err := db.SealedSecrets(ctx)
	if err == nil && body == nil {
		err = fs.ErrNotExist
	}
	return body, err
}

// save replaces the encrypted secrets. The lock of the data directory does not hold on other
// servers, so the database must still have what the change began with.
func (s *Sealed) save(before, body []byte) error {
	if s.db == nil {
		return s.put(s.path, body)
	}
	return s.db.ReplaceSealedSecrets(context.Background(), before, body) // the store has timeouts
}

// Pack adds the sealed secrets of a data directory to an export. They stay encrypted.
func Pack(ctx context.Context, export *store.DB, dir string) error {
	body, err := os.ReadFile(filepath.Join(dir, SealedName))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	return export.ReplaceSealedSecrets(ctx, nil, body)
}

// Unpack moves the sealed secrets of an export into a data directory. It does not replace others.
func Unpack(ctx context.Context, export *store.DB, dir string) error {
	body, err := stored(ctx, export)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	s := &Sealed{dir: dir, path: filepath.Join(dir, SealedName)}
	if current, err := s.load(); err == nil && !bytes.Equal(current, body) {
		return errors.New(s.path + " contains different secrets than the export; move it elsewhere first")
	}
	if err := s.put(s.path, body); err != nil {
		return err
	}
	return export.ReplaceSealedSecrets(ctx, body, nil)
}
