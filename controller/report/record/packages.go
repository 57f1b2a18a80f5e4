package record

import (
	"bytes"
	"encoding/json"
	"fmt"

	"volant/internal/transaction"
)

const typePackages = "packages"

// Packages has versions that a task gives to all hosts of a platform. They add to those of earlier
// lines. A package whose old version equals the new one was left as it was.
type Packages struct {
	Task     string               `json:"task"` // its ID in the plan
	Platform string               `json:"platform"`
	Versions []transaction.Change `json:"versions"`
}

func (*Packages) kind() string { return typePackages }

// ReadPackages returns the lines of that type in the record at path.
func ReadPackages(path string) (lines []Packages, _ error) {
	r, err := Open(path)
	if err != nil {
		return nil, err
	}
	defer r.Close() //nolint:errcheck // only read
	for {
		raw, err := r.Raw()
		if raw == nil || err != nil {
			return lines, err
		}
		if !bytes.HasPrefix(raw, []byte(`{"type":"packages",`)) {
			continue
		}
		var line Packages
		if err := json.Unmarshal(raw, &line); err != nil {
			return nil, fmt.Errorf("reading the versions of the packages: %w", err)
		}
		lines = append(lines, line)
	}
}
