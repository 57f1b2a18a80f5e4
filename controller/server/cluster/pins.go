package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"volant/controller/link/fleet"
	"volant/controller/server/storage/osuser"
	"volant/controller/server/storage/store"
)

const (
	pinsPerWrite = 100      // in one transaction, which other writers wait for
	maxPin       = 16 << 10 // bytes
	// mtimeSlack allows for file times that are coarse, or older than the rename of their file.
	mtimeSlack = 2 * time.Second
)

// pins shares the keys and addresses of agents, which a server learns by an SSH login. The
// latest login wins. A pin is named by its user and its file.
type pins struct {
	*Member
	version  int64                // up to which the database was read
	pulled   bool                 // it was read once
	enrolled map[string]time.Time // of the pins that the database has
	scanned  map[string]time.Time // by state directory
}

func newPins(m *Member) *pins {
	return &pins{Member: m, enrolled: map[string]time.Time{}, scanned: map[string]time.Time{}}
}

// pull writes the pins that other servers have learned.
func (p *pins) pull(ctx context.Context) error {
	changed, version, err := values[json.RawMessage](ctx, p.Sealer, p.DB.Reader, kindPin, p.version)
	if err != nil {
		return err
	}
	var failed error
	for name, text := range changed {
		user, file, _ := strings.Cut(name, "/")
		_, enrolled, err := fleet.SharedPin(text)
		if err != nil || !isPin(file) {
			continue
		}
		p.enrolled[name] = enrolled
		for dir, u := range p.config().StateDirs {
			if userName(u) != user {
				continue
			}
			path := filepath.Join(fleet.PinsDir(dir), file)
			if _, own := readPin(u, path); enrolled.After(own) {
				if err := writeChanged(u, path, text); err != nil {
					failed = err
				}
			}
		}
	}
	p.version, p.pulled = version, true // a pin that is missing costs a login
	return failed
}

func isPin(file string) bool { return file == filepath.Base(file) && strings.HasSuffix(file, ".json") }

// readPin returns a zero time for a pin that cannot be used.
func readPin(u *osuser.User, path string) (shared json.RawMessage, enrolled time.Time) {
	var text []byte
	if err := u.Do(func() (err error) { text, err = readFile(path); return err }); err != nil || len(text) > maxPin {
		return nil, enrolled
	}
	shared, enrolled, _ = fleet.SharedPin(text)
	return shared, enrolled
}

// push gives the database the pins that runs of this server have written.
func (p *pins) push(ctx context.Context) (failed error) {
	if !p.pulled {
		return nil
	}
	for dir, u := range p.config().StateDirs {
		begun := time.Now()
		if err := p.pushDir(ctx, fleet.PinsDir(dir), u, p.scanned[dir].Add(-mtimeSlack)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			failed = err
			continue
		}
		p.scanned[dir] = begun
	}
	return failed
}

func (p *pins) pushDir(ctx context.Context, dir string, u *osuser.User, since time.Time) error {
	var files []string
	if err := u.Do(func() (err error) { files, err = changedPins(dir, since); return err }); err != nil {
		return err
	}
	newer := map[string]json.RawMessage{}
	for _, file := range files {
		name := userName(u) + "/" + file
		if text, enrolled := readPin(u, filepath.Join(dir, file)); enrolled.After(p.enrolled[name]) {
			newer[name] = text
		}
	}
	for names := range slices.Chunk(slices.Collect(maps.Keys(newer)), pinsPerWrite) {
		err := p.DB.Update(ctx, func(tx *store.Tx) error {
			for _, name := range names {
				if err := p.Sealer.put(ctx, tx, kindPin, name, newer[name]); err != nil {
					return err
				}
			}
			return nil
		})
		if err != nil {
			return err
		}
		p.DB.Notify(valuesTopic) // this server pulls them, too, and then knows that they are shared
	}
	return nil
}

// changedPins costs one system call while nothing changes.
func changedPins(dir string, since time.Time) (files []string, err error) {
	if st, err := os.Stat(dir); err != nil || st.ModTime().Before(since) {
		return nil, err
	}
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		if st, err := e.Info(); err == nil && isPin(e.Name()) && !st.ModTime().Before(since) {
			files = append(files, e.Name())
		}
	}
	return files, err
}
