package record

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"hash/adler32"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"volant/internal/fileio"
)

// The index is a directory with one file for the Entry of each record. It is only a cache: a file
// counts while its record has the size and time that it names, and any of them may be missing. A
// run writes its own at its end, and readers write the others.
const (
	indexName = ".index"
	// indexMagic starts each file. Raise its number when an Entry gains a field or changes its
	// meaning.
	indexMagic   = "volant index 1\n"
	maxEntrySize = 64 << 20
	checksumLen  = 4
)

// storedEntry is the part of an Entry that is stored as JSON.
type storedEntry struct {
	State State  `json:"state"`
	Run   *Run   `json:"run"`
	Hosts *Hosts `json:"hosts"`
	End   *End   `json:"end"`
	Parts []Part `json:"parts"`
}

func (d Dir) entryPath(id string) string { return filepath.Join(string(d), indexName, id) }

// Entry returns the entry of a run that IDs has listed. It fails if Summary does.
func (d Dir) Entry(id string) (*Entry, error) { return d.entry(id, true, "") }

// EntryWith is Entry for a search for one host. It returns nil if the record does not name it.
func (d Dir) EntryWith(id, host string) (*Entry, error) { return d.entry(id, true, host) }

// Outline returns the Entry.Outline of a run that IDs has listed.
func (d Dir) Outline(id string) (*Summary, error) {
	e, err := d.entry(id, false, "")
	if err != nil {
		return nil, err
	}
	return e.Outline, nil
}

// entry is Entry. Without needsChanges, it reads the whole record only if it can store the result.
// Unless host is "", it returns nil for a record that does not name that host.
func (d Dir) entry(id string, needsChanges bool, host string) (*Entry, error) {
	version, err := os.Stat(d.Path(id)) // first, so that a later write makes the stored entry invalid
	if err != nil {
		return nil, err
	}
	file := d.readEntryFile(id, version)
	if file != nil && host != "" && !file.hosts.has(host) { // decoding costs more than all the rest
		return nil, nil
	}
	if e := d.decodeEntry(id, version, file); e != nil {
		return e, nil
	}

	s, err := d.Summary(id)
	if err != nil {
		return nil, err
	}
	var b entryBuilder
	store := s.State != StateRunning && d.isOwn()
	if store || needsChanges {
		if err := b.read(s.Path); err != nil {
			b, store = entryBuilder{}, store && IsDamaged(err)
		}
	}
	e := b.entry(s)
	if store {
		d.storeEntry(id, version, e)
	}
	if host != "" && !e.hosts.has(host) {
		return nil, nil
	}
	return e, nil
}

// isOwn reports whether this user owns the directory. Root must not leave files in that of a
// server.
func (d Dir) isOwn() bool {
	var st syscall.Stat_t
	return syscall.Stat(string(d), &st) == nil && int(st.Uid) == os.Geteuid()
}

// appendHeader appends the start of the file for one version of a record.
func appendHeader(b []byte, version fs.FileInfo) []byte {
	b = binary.AppendVarint(append(b, indexMagic...), version.Size())
	return binary.AppendVarint(b, version.ModTime().UnixNano())
}

// loadEntry returns the stored entry of one version of a record, or nil.
func (d Dir) loadEntry(id string, version fs.FileInfo) *Entry {
	return d.decodeEntry(id, version, d.readEntryFile(id, version))
}

// entryFile has the sections of a file of the index.
type entryFile struct {
	text          []byte // of a storedEntry
	groups, hosts nameTable
}

// readEntryFile returns the file for one version of a record, or nil.
func (d Dir) readEntryFile(id string, version fs.FileInfo) *entryFile {
	var file bytes.Buffer
	if fileio.CopyFile(&file, d.entryPath(id), maxEntrySize) != nil || file.Len() < checksumLen {
		return nil
	}
	content := file.Next(file.Len() - checksumLen)
	rest, current := bytes.CutPrefix(content, appendHeader(nil, version))
	// Another process may be writing the file, or a crash may have damaged it.
	if !current || adler32.Checksum(content) != binary.BigEndian.Uint32(file.Bytes()) {
		return nil
	}

	text, rest := cutText(rest)
	groups, hosts := cutText(rest)
	return &entryFile{text: text, groups: groups, hosts: hosts}
}

// decodeEntry returns the entry in a file, or nil if that is nil or invalid.
func (d Dir) decodeEntry(id string, version fs.FileInfo, file *entryFile) *Entry {
	var stored storedEntry
	if file == nil || json.Unmarshal(file.text, &stored) != nil || stored.Run == nil {
		return nil
	}
	outline := &Summary{Run: stored.Run, Hosts: stored.Hosts, End: stored.End, State: stored.State, Path: d.Path(id), Size: version.Size()}
	outline.ID = id
	return &Entry{Outline: outline, parts: stored.Parts, groups: file.groups, hosts: file.hosts}
}

// storeEntry stores the entry of one version of a record. After a failure, readers use the record.
func (d Dir) storeEntry(id string, version fs.FileInfo, e *Entry) {
	s := e.Outline
	text, err := json.Marshal(storedEntry{State: s.State, Run: s.Run, Hosts: s.Hosts, End: s.End, Parts: e.parts})
	if err != nil {
		return
	}
	b := make([]byte, 0, 64+len(text)+len(e.groups)+len(e.hosts))
	b = append(appendText(appendText(appendHeader(b, version), text), e.groups), e.hosts...)
	b = binary.BigEndian.AppendUint32(b, adler32.Checksum(b))
	err = os.WriteFile(d.entryPath(id), b, 0o600)
	if errors.Is(err, fs.ErrNotExist) && d.isOwn() {
		_ = os.Mkdir(filepath.Join(string(d), indexName), 0o700) // another process may be first
		_ = os.WriteFile(d.entryPath(id), b, 0o600)
	}
}

// renewEntry carries the entry of a version of a record over to the present one, which lacks only
// results.
func (d Dir) renewEntry(id string, earlier fs.FileInfo) {
	version, err := os.Stat(d.Path(id))
	if e := d.loadEntry(id, earlier); e != nil && err == nil && d.isOwn() {
		d.storeEntry(id, version, e)
	}
}

// cleanIndex removes the entries of the runs that are not among ids, as after `rm` of a record.
func (d Dir) cleanIndex(ids []string) {
	recorded := make(map[string]bool, len(ids))
	for _, id := range ids {
		recorded[id] = true
	}
	files, _ := os.ReadDir(filepath.Join(string(d), indexName)) // there may be no index
	for _, f := range files {
		if !recorded[f.Name()] {
			_ = os.Remove(d.entryPath(f.Name())) // the next cleaning tries again
		}
	}
}
