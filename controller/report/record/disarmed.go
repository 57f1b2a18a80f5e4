package record

import (
	"bytes"
	"encoding/json"
	"errors"
	"io/fs"
	"slices"

	"volant/internal/atomicfile"
	"volant/internal/fileio"
)

// disarmedAfter follows the name of a record in that of a JSON list of the hosts that volant agent
// disarm has confirmed. Only the run writes the record itself.
const (
	disarmedAfter    = ".disarmed"
	maxDisarmedBytes = 16 << 20
)

// NoteDisarmed notes that hosts keep the changes of a run that did not confirm them. It does
// nothing if the directory has no record of the run.
func (d Dir) NoteDisarmed(id string, hosts []string) error {
	if _, err := d.Summary(id); len(hosts) == 0 || errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return atomicfile.Update(d.Path(id)+disarmedAfter, maxDisarmedBytes, atomicfile.Options{Mode: 0o600}, func(old []byte) ([]byte, error) {
		all := append(parseDisarmed(old), hosts...)
		slices.Sort(all)
		return json.Marshal(slices.Compact(all))
	})
}

func parseDisarmed(text []byte) (hosts []string) {
	_ = json.Unmarshal(text, &hosts) // then they count as not confirmed
	return hosts
}

// DisarmedLater returns the sorted hosts of Dir.NoteDisarmed.
func (s *Summary) DisarmedLater() []string {
	var text bytes.Buffer
	if s == nil || s.Path == "" || fileio.CopyFile(&text, s.Path+disarmedAfter, maxDisarmedBytes) != nil {
		return nil
	}
	return parseDisarmed(text.Bytes())
}
