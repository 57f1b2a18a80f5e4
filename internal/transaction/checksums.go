package transaction

import (
	"slices"
	"strings"

	"volant/internal/lazyregexp"
)

// Checksums has the checksums of package files as ALGORITHM:HEX, by Change.String. They tell a
// package from another build with the same version.
type Checksums map[string]string

var checksum = lazyregexp.New(`^SHA(256|512):[0-9a-f]{64,128}$`)

// Format returns a sorted line "NAME VERSION=CHECKSUM" for each change with a supported checksum.
func (s Checksums) Format(changes []Change) string {
	var lines []string
	for _, c := range changes {
		if sum := s[c.String()]; checksum.MatchString(sum) {
			lines = append(lines, c.String()+"="+sum+"\n")
		}
	}
	slices.Sort(lines)
	return strings.Join(lines, "")
}

// ParseChecksums reverses Checksums.Format.
func ParseChecksums(text string) Checksums {
	sums := Checksums{}
	for line := range strings.Lines(text) {
		key, sum, _ := strings.Cut(strings.TrimSpace(line), "=")
		sums[key] = sum
	}
	return sums
}
