package record

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// This file is for servers that store records in a database and make files of them again.

// Limits of records that are received, wherever they are stored.
const (
	MaxReceiving   = maxComing
	ReceiveTimeout = quiet
)

// Origin is what the files beside a record say about it.
type Origin struct {
	From    string // who sent it
	Started string // JSON of Started
}

// Origin reads the files beside a record.
func (d Dir) Origin(id string) Origin {
	started, _ := os.ReadFile(d.Path(id) + startedAfter) // most records have none
	return Origin{From: d.From(id), Started: string(started)}
}

// SetOrigin writes the files beside a record.
func (d Dir) SetOrigin(id string, o Origin) (err error) {
	for suffix, text := range map[string]string{fromAfter: o.From, startedAfter: o.Started} {
		if text != "" {
			err = errors.Join(err, os.WriteFile(d.Path(id)+suffix, []byte(text), 0o600))
		}
	}
	return err
}

// Strip writes the record of a run that has ended again, without its results.
func (d Dir) Strip(id string) error {
	st, err := os.Stat(d.Path(id))
	if err != nil {
		return err
	}
	return d.strip(id, st, new(int64))
}

// StrippedMode is the file mode of a record without results.
const StrippedMode fs.FileMode = stripped

// Stat describes the file.
func (r *Reader) Stat() (fs.FileInfo, error) { return r.f.Stat() }

// Identity tells apart records of the same name: it is the digest of the first line, or ""
// while there is none. It must be called before any line is read.
func (r *Reader) Identity() (string, error) {
	line, err := r.Raw()
	if line == nil {
		return "", err
	}
	return identity(line), nil
}

func identity(firstLine []byte) string {
	sum := sha256.Sum256(firstLine)
	return hex.EncodeToString(sum[:16])
}

// Segments reads whole segments from offset on, until they have enough bytes or the next
// one is torn or damaged. These bytes stay as they are when the run is resumed.
func (r *Reader) Segments(offset, enough int64) ([]byte, error) {
	st, err := r.f.Stat()
	if err != nil {
		return nil, err
	}
	end := offset
	for end < st.Size() && end-offset < enough {
		n, _, err := segmentAt(r.f, end, st.Size())
		if _, failed := errors.AsType[*fs.PathError](err); failed {
			return nil, err
		}
		if err != nil || n > maxSegment {
			break
		}
		end += n
	}
	b := make([]byte, end-offset)
	_, err = r.f.ReadAt(b, offset)
	return b, err
}

// Piece is the part of a sender's request that was checked.
type Piece struct {
	Bytes    []byte
	Identity string   // of the record, if it begins here
	Facts    []string // that its lines name
	Hosts    bool     // it says which hosts the run has
	Last     bool     // the record ends with it
}

// CheckPiece checks bytes of a record as Receiver.Take does.
func CheckPiece(id string, offset int64, b []byte) (*Piece, error) {
	if !idForm.MatchString(id) {
		return nil, refuse("%q is not a valid run ID", clip(id))
	}
	if len(b) > maxPost {
		return nil, refuse("more than %d MB in one request", maxPost>>20)
	}
	lines, err := checked(b, id, offset == 0, maxUnpacked)
	if err != nil {
		return nil, err
	}
	if offset > maxRecord-int64(lines.bytes) {
		return nil, refuse("the record exceeds %d MB", maxRecord>>20)
	}
	return &Piece{Bytes: b[:lines.bytes], Identity: lines.identity, Facts: lines.facts, Hosts: lines.hosts, Last: lines.whole}, nil
}

// Has reports whether a record has these bytes at an offset.
func (d Dir) Has(id string, offset int64, b []byte) bool { return d.has(id, offset, b) }

// FactsPath is the file of facts; ok is false for a name that no facts have.
func (d Dir) FactsPath(name string) (path string, ok bool) {
	return d.factsPath(name), factsForm.MatchString(name)
}

// FactNames are those of all facts in the directory.
func (d Dir) FactNames() ([]string, error) {
	entries, err := os.ReadDir(filepath.Join(string(d), "facts"))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	var names []string
	for _, e := range entries {
		if name, ok := strings.CutSuffix(e.Name(), ".json.zst"); ok {
			names = append(names, name)
		}
	}
	return names, err
}
