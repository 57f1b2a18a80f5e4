package record

import (
	"errors"
	"fmt"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// Suffix ends the names of records.
const Suffix = ".jsonl.zst"

// Dir is a directory of records.
type Dir string

// idTime is how names of runs begin: with their time, in UTC.
const idTime = "20060102-150405"

// Summary is the brief description of a record.
type Summary struct {
	*Run
	*Hosts      // nil: the run ended before it knew them
	End    *End // nil: the run goes on, or was interrupted
	State  State
	Path   string
	Size   int64
}

// Took is how long the run took, 0 where that is not known.
func (s *Summary) Took() time.Duration {
	if s.End == nil {
		return 0
	}
	return s.End.Ended.Sub(s.Begun)
}

// IDs are the names of the runs on record, the latest first. No file is opened.
func (d Dir) IDs() ([]string, error) {
	entries, err := os.ReadDir(string(d))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("listing run records: %w", err)
	}
	var out []string
	for _, e := range entries {
		if id, ok := strings.CutSuffix(e.Name(), Suffix); ok && e.Type().IsRegular() {
			out = append(out, id)
		}
	}
	slices.SortFunc(out, func(a, b string) int { return strings.Compare(b, a) })
	return out, nil
}

// Path is the file of a run.
func (d Dir) Path(id string) string { return filepath.Join(string(d), id+Suffix) }

// Summary reads the beginning and the end of a record.
func (d Dir) Summary(id string) (*Summary, error) {
	if id != filepath.Base(id) { // asked for by a browser
		return nil, fs.ErrNotExist
	}
	s, err := Summarize(d.Path(id))
	if errors.Is(err, errNoBeginning) && s.Size == 0 { // the name tells when it began
		begun, terr := time.Parse(idTime, id[:min(len(idTime), len(id))])
		if terr != nil {
			return nil, err
		}
		s.Run, err = &Run{Begun: begun}, nil
		if known := d.Started(id); known != nil {
			s.Job, s.Request, s.User = known.Job, known.Request, known.User
		}
	}
	if err == nil {
		s.ID = id // a file that was copied here may say otherwise, but is found by its name
	}
	return s, err
}

// maxHead is how many lines may stand in front of the Hosts line.
const maxHead = 1000

// maxColumns bounds the width at which a run is shown again, since a record may come from elsewhere.
const maxColumns = 2000

// Summarize reads the beginning and the end of a file, and the Inventory lines that name further
// hosts.
func Summarize(path string) (*Summary, error) {
	r, err := Open(path)
	if err != nil {
		return nil, err
	}
	defer r.Close() //nolint:errcheck // only read
	s := &Summary{Path: path, State: StateInterrupted}
	if st, err := r.f.Stat(); err == nil {
		s.Size = st.Size()
	}
	if r.Writing() {
		s.State = StateRunning
	}
	if s.End, err = r.end(); err != nil {
		return nil, err
	}
	if s.End != nil {
		s.State = s.End.State
	}
	for range maxHead {
		line, err := r.Next()
		if err != nil {
			return nil, err
		}
		if run, ok := line.(*Run); ok && s.Run == nil {
			s.Run = run
			continue
		}
		s.Hosts, _ = line.(*Hosts)
		if _, begun := line.(*Playbook); begun || s.Hosts != nil || line == nil {
			break
		}
	}
	if s.Hosts != nil {
		s.Shown.Columns = min(s.Shown.Columns, maxColumns)
		s.Hosts = r.completeHosts(s.Hosts)
	}
	if s.Run == nil && s.Size > 0 && s.State != StateRunning {
		return s, r.damaged(0, errNoBeginning)
	}
	if s.Run == nil {
		return s, errNoBeginning
	}
	return s, nil
}

// errNoBeginning is the error for a run that was killed, or read, before it wrote a line.
var errNoBeginning = errors.New("this record has no header")

// Keep says how long records are kept.
type Keep struct {
	Results time.Duration // what happened on hosts
	Size    int64         // bytes of all records that have results
	Runs    time.Duration // who ran what, when and with which outcome
	Needed  []string      // runs whose records stay whole
}

// Clean removes the records that are older than keep.Runs, and only the results of those beyond keep.Results
// or keep.Size. It skips runs in progress and those in keep.Needed.
func (d Dir) Clean(keep Keep, now time.Time) error {
	_, err := d.clean(keep, now, math.MaxInt64)
	return err
}

// clean is Clean, but starts no further record once it has read budget bytes of lines. unfinished
// says that results are left for that reason.
func (d Dir) clean(keep Keep, now time.Time, budget int64) (unfinished bool, _ error) {
	ids, err := d.IDs()
	if err != nil {
		return false, err
	}
	d.cleanIndex(ids)
	var sum int64
	var errs []error
	for _, id := range ids { // the latest first
		st, err := os.Stat(d.Path(id))
		if err != nil {
			continue
		}
		age := now.Sub(st.ModTime())
		sum += st.Size()
		switch {
		case slices.Contains(keep.Needed, id):
		case age > keep.Runs:
			err = d.Remove(id)
		case (age <= keep.Results && sum <= keep.Size) || st.Mode().Perm() == stripped:
		case budget <= 0:
			unfinished = true
		default:
			err = d.strip(id, st, &budget)
		}
		if err != nil && !errors.Is(err, ErrRunning) && !IsDamaged(err) { // a damaged record stays until keep.Runs
			errs = append(errs, err)
		}
	}
	facts, _ := filepath.Glob(filepath.Join(string(d), "facts", "*"))
	for _, path := range facts { // those that a record names are touched
		if st, err := os.Stat(path); err == nil && now.Sub(st.ModTime()) > keep.Results {
			errs = append(errs, os.Remove(path))
		}
	}
	return unfinished, errors.Join(errs...)
}

// ErrRunning says that a run still writes its record.
var ErrRunning = errors.New("this run is still in progress")

// Remove removes the record of a run that has ended.
func (d Dir) Remove(id string) error {
	r, err := Open(d.Path(id))
	if err != nil {
		return err
	}
	defer r.Close() //nolint:errcheck // only read
	if r.Writing() {
		return ErrRunning
	}
	_ = os.Remove(d.Path(id) + unsentAfter) // there is seldom one
	_ = os.Remove(d.Path(id) + fromAfter)
	_ = os.Remove(d.Path(id) + startedAfter)
	_ = os.Remove(d.Path(id) + disarmedAfter)
	_ = os.Remove(d.entryPath(id))
	if err := os.Remove(d.Path(id)); err != nil {
		return fmt.Errorf("removing the record: %w", err)
	}
	return nil
}

// stripped is the mode of records without results. It spares them from being read again
// every day.
const stripped = 0o400

// strip writes a record again without results. It keeps its time: that of the run. It subtracts the
// bytes of the lines from budget.
func (d Dir) strip(id string, st fs.FileInfo, budget *int64) error {
	r, err := Open(d.Path(id))
	if err != nil {
		return err
	}
	defer r.Close() //nolint:errcheck // only read
	if r.Writing() {
		return ErrRunning
	}
	temporary := d.Path(id) + ".new"
	_ = os.Remove(temporary) // of a process that was killed; create would continue it
	w, err := create(temporary)
	if err != nil {
		return err
	}
	var last []byte
	had := false
	for {
		raw, rerr := r.Raw()
		if raw == nil || rerr != nil {
			err = rerr
			break
		}
		*budget -= int64(len(raw))
		switch kind, _ := typeOf(raw); string(kind) { // a line that is not valid stays
		case typeResult, typeMessage, typeFiles, typeReads:
			had = true
			continue
		}
		if last != nil {
			w.put(last)
		}
		last = slices.Clone(raw)
	}
	if err = errors.Join(err, w.close(func(loss) []byte { return last })); err == nil && had {
		err = errors.Join(os.Chtimes(temporary, st.ModTime(), st.ModTime()), os.Chmod(temporary, stripped))
		if err == nil {
			err = os.Rename(temporary, d.Path(id))
		}
		if err == nil {
			d.renewEntry(id, st)
		}
	}
	if err != nil || !had {
		err = errors.Join(err, os.Remove(temporary))
	}
	if err == nil && !had { // there was nothing to leave out
		err = os.Chmod(d.Path(id), stripped)
	}
	return err
}

// Find returns the run whose name has a prefix; "last" is the latest.
func (d Dir) Find(name string) (string, error) {
	ids, err := d.IDs()
	if err != nil {
		return "", err
	}
	var found []string
	for _, id := range ids {
		if name == "last" && idForm.MatchString(id) || strings.HasPrefix(id, name) { // not a copy that somebody made
			found = append(found, id)
		}
		if name == "last" && len(found) == 1 || id == name {
			return id, nil
		}
	}
	switch len(found) {
	case 1:
		return found[0], nil
	case 0:
		return "", fmt.Errorf("run %q was not found", name)
	}
	return "", fmt.Errorf("%d recorded runs match the prefix %q", len(found), name)
}
