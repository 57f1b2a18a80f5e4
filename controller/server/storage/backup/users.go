package backup

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"volant/controller/server/setup/settings"
	"volant/controller/server/storage/datadir"
	"volant/controller/server/storage/osuser"
)

// A project with its own user keeps its keys and known agents in that user's home. A backup stores them under
// the user's name, and a restored server copies them back when it starts.

// usersName is the directory of those files in a backup.
const usersName = "users"

// users writes the state of the projects' users. It reads as each user, who may have placed symbolic links there.
func (w *writer) users(dir string) error {
	set, err := settings.Read(dir)
	if err != nil {
		return nil //nolint:nilerr // no server starts with these settings, which are in the backup
	}
	var done []string
	names, err := os.ReadDir(filepath.Join(dir, usersName)) // restored, and not handed over yet
	for _, d := range names {
		done = append(done, d.Name())
	}
	there := err == nil
	for _, p := range set.Projects {
		if p.User == "" || slices.Contains(done, p.User) {
			continue
		}
		if !there {
			if err := w.directory(usersName); err != nil {
				return err
			}
			there = true
		}
		done = append(done, p.User)
		u, err := osuser.Find(p.User)
		if errors.Is(err, osuser.ErrUnable) {
			return fmt.Errorf("reading the keys of %s: %w", p.User, err)
		}
		if err != nil { // the project cannot run either
			continue
		}
		if err := u.Do(func() error { return w.walk(u.StateDir(), filepath.Join(usersName, u.Name), kept) }); err != nil {
			return fmt.Errorf("reading the keys of %s: %w", p.User, err)
		}
	}
	return nil
}

// HandOver copies a user's restored state to that user, unless the user already has a key.
func HandOver(dir string, u *osuser.User) error {
	from := filepath.Join(dir, usersName, u.Name)
	if _, err := os.Stat(from); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if !u.Exists(filepath.Join(u.StateDir(), keyName)) {
		err := filepath.WalkDir(from, func(path string, d fs.DirEntry, err error) error {
			if err != nil {
				return err
			}
			name, err := filepath.Rel(from, path)
			if err != nil {
				return err
			}
			to := filepath.Join(u.StateDir(), name)
			if d.IsDir() {
				return u.Do(func() error { return os.MkdirAll(to, 0o700) })
			}
			return copyToUser(u, path, to)
		})
		if err != nil {
			return fmt.Errorf("restoring the files of user %s: %w", u.Name, err)
		}
	}
	if err := os.RemoveAll(from); err != nil {
		return fmt.Errorf("restoring the files of user %s: %w", u.Name, err)
	}
	_ = os.Remove(filepath.Join(dir, usersName)) // when it is empty
	return nil
}

// keyName is the file with the key that identifies a controller to agents.
const keyName = "controller.key"

// copyToUser copies a file of the server to a file owned by a user.
func copyToUser(u *osuser.User, path, to string) error {
	in, err := os.Open(path)
	if err != nil {
		return err
	}
	defer in.Close() //nolint:errcheck // only read
	return u.Do(func() error {
		out, err := os.OpenFile(to, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
		if errors.Is(err, fs.ErrExist) { // of a server that was killed meanwhile, or newer
			return nil
		}
		if err != nil {
			return err
		}
		_, err = io.Copy(out, in)
		return errors.Join(err, out.Close())
	})
}

// kept reports whether a part of a user's state belongs in a backup. The server has the records.
func kept(name string) bool { return name != datadir.Projects && name != datadir.Records }
