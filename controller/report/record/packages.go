package record

import "volant/internal/transaction"

const typePackages = "packages"

// Packages has versions that a task gives to all hosts of a platform. They add to those of earlier
// lines. A package whose old version equals the new one was left as it was.
type Packages struct {
	Task     string               `json:"task"` // its ID in the plan
	Platform string               `json:"platform"`
	Versions []transaction.Change `json:"versions"`
}

func (*Packages) kind() string { return typePackages }

// ReadPackages returns the lines of that type in the record at path. After an error, it has those
// read so far.
func ReadPackages(path string) (lines []Packages, _ error) {
	err := visitLines(path, typePackages, func(l Packages) { lines = append(lines, l) })
	return lines, err
}
