package mounts

import (
	"bufio"
	"os"
	"strings"

	"github.com/moby/sys/mountinfo"
)

// Table is the file that lists the mounts of this process.
const Table = "/proc/self/mountinfo"

// Entry is a decoded line of the mount table.
type Entry = mountinfo.Info

// Read returns the mount table with all its fields. Unlike All, it reads the table on each call.
func Read() ([]*Entry, error) {
	text, err := os.ReadFile(Table)
	return Parse(string(text)), err
}

// Parse decodes a mount table and skips malformed lines. It passes one line at a time to mountinfo, which would
// reject the whole table.
func Parse(text string) (entries []*Entry) {
	collect := func(e *Entry) (skip, stop bool) {
		entries = append(entries, e)
		return true, true
	}
	var source strings.Reader
	buffered := bufio.NewReader(&source) // otherwise mountinfo allocates a buffer for each line
	for line := range strings.Lines(text) {
		source.Reset(line)
		buffered.Reset(&source)
		_, _ = mountinfo.GetMountsFromReader(buffered, collect)
	}
	return entries
}
