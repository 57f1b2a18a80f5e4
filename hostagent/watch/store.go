package watch

import (
	"bytes"
	"encoding/hex"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/fxamacker/cbor/v2"
	"golang.org/x/sys/unix"

	"volant/internal/atomicfile"
	"volant/internal/fileid"
	"volant/internal/fileio"
	"volant/wire"
)

// The format is described in docs/develop/stored-formats.md.
const (
	header    = "volant watch 1\n"
	suffix    = ".set"
	maxStored = wire.MaxWatched * 3 * maxName // bytes

	expireAfter = 35 * 24 * time.Hour
	renewAfter  = 24 * time.Hour // bounds how often the use of a set is written down
)

// Stored reports whether dir has a set, without opening it.
func Stored(dir string) bool {
	entries, _ := os.ReadDir(dir)
	return slices.ContainsFunc(entries, func(e os.DirEntry) bool { return strings.HasSuffix(e.Name(), suffix) })
}

func (w *Watcher) file(key string) string {
	name := sum(key)
	return filepath.Join(w.dir, hex.EncodeToString(name[:])+suffix)
}

// save writes a set if it differs from its file. If that fails, the next registration or change tries again.
func (w *Watcher) save(s *set) {
	data, _ := cbor.Marshal(s) // these types always encode
	data = append([]byte(header), data...)
	stored, path := sum(data), w.file(s.Key)
	if stored != s.stored && os.MkdirAll(w.dir, 0o700) == nil && atomicfile.Replace(path, data, 0o600) == nil {
		s.stored, s.id = stored, fileid.Stat(path)
	}
}

func decode(data []byte) *set {
	mode, err := cbor.DecOptions{UTF8: cbor.UTF8DecodeInvalid, MaxArrayElements: wire.MaxWatched}.DecMode() // a path is any bytes
	body, ok := bytes.CutPrefix(data, []byte(header))
	s := &set{stored: sum(data)}
	if err != nil || !ok || mode.Unmarshal(body, s) != nil || slices.Contains(s.Entries, nil) {
		return nil
	}
	for _, e := range s.Entries { // releases up to 0.5.0 stored only the text
		e.Denied = e.Denied || e.Reason == "permission denied"
	}
	return s
}

// load takes over what another process has written or removed: an earlier agent, or a second one during an upgrade.
func (w *Watcher) load() {
	if dir, err := w.notifier.add(w.dir+"/.", entryEvents|unix.IN_ONLYDIR); err == nil {
		w.store = w.notifier.mark(dir, anyEntry)
	}
	w.expire()
	known := map[string]*set{}
	for key, s := range w.sets {
		known[w.file(key)] = s
		if _, err := os.Lstat(w.file(key)); absent(err) && s.id != (fileid.ID{}) {
			_ = w.remove(key) // there is no file
		}
	}
	entries, _ := os.ReadDir(w.dir) // the sets in memory are watched in any case
	for _, entry := range entries {
		path := filepath.Join(w.dir, entry.Name())
		old, id := known[path], fileid.Stat(path)
		used := time.Unix(0, id.Mtime)
		switch {
		case !entry.Type().IsRegular() || !strings.Contains(entry.Name(), suffix):
		case old == nil && time.Since(used) > expireAfter+renewAfter: // also damaged and temporary files
			_ = os.Remove(path)
		case old == nil && len(w.sets) < wire.MaxWatchSets, old != nil && old.id != id:
			w.loadFile(path, id, old)
		}
	}
}

func (w *Watcher) loadFile(path string, id fileid.ID, old *set) {
	var data bytes.Buffer
	_ = fileio.CopyFile(&data, path, maxStored) // a part does not decode
	s := decode(data.Bytes())
	switch {
	case s == nil || w.file(s.Key) != path:
		if old != nil {
			old.id, old.stored = id, digest{} // the next save replaces it
		}
	case old != nil && old.stored == s.stored:
		old.id = id
	default:
		s.id, w.sets[s.Key] = id, s
		now := time.Now()
		for _, e := range s.Entries {
			e.due = now
			if old != nil { // two agents that read different states must not keep each other busy
				e.due = now.Add(w.timing.quiet)
			}
		}
		w.publish(s.Key, time.Unix(0, id.Mtime))
	}
}

func (w *Watcher) remove(key string) error {
	if err := os.Remove(w.file(key)); err != nil && !absent(err) {
		return err
	}
	delete(w.sets, key)
	w.publish(key, time.Time{})
	return nil
}

// expire removes the sets that are not used. It needs no timer: such a set costs nothing until it has an event.
func (w *Watcher) expire() {
	for key := range w.sets {
		w.mu.Lock()
		unused := time.Since(w.statuses[key].used)
		w.mu.Unlock()
		if unused > expireAfter+renewAfter {
			_ = w.remove(key) // the next pass tries again
		}
	}
}
