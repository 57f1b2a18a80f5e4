package undo

import (
	"io"
	"slices"
	"strings"

	"golang.org/x/sys/unix"
)

// maxDueBytes bounds a file with dueSuffix.
const maxDueBytes = 1 << 20

// dueFile lists the restarts that restored files need, until they succeed. It has a line with a digest for each.
// An empty file, which is all that a full disk may take, stands for all restarts.
type dueFile struct {
	dir   *directory
	name  string
	all   bool
	lines []string
}

func readDue(d *directory, log string) *dueFile {
	due := &dueFile{dir: d, name: log + dueSuffix}
	f, err := d.open(due.name, unix.O_RDONLY)
	if err != nil {
		return due
	}
	defer f.Close()                                       //nolint:errcheck // only read
	text, _ := io.ReadAll(io.LimitReader(f, maxDueBytes)) // then all are due
	due.lines = strings.Fields(string(text))
	due.all = len(due.lines) == 0
	return due
}

func dueLine(s subject) string { return logName(string(s.kind), s.name) }

func (f *dueFile) has(s subject) bool { return f.all || slices.Contains(f.lines, dueLine(s)) }

// record makes these the restarts that are due.
func (f *dueFile) record(restarts []subject) {
	var lines []string
	for _, s := range restarts {
		lines = append(lines, dueLine(s))
	}
	if f.all || !slices.Equal(lines, f.lines) {
		f.all, f.lines = false, lines
		f.write()
	}
}

// complete notes that a restart is no longer due.
func (f *dueFile) complete(s subject) {
	if i := slices.Index(f.lines, dueLine(s)); i >= 0 {
		f.lines = slices.Delete(f.lines, i, i+1)
		f.write()
	}
}

// write ignores errors: a store that cannot be written must not prevent the undo, which knows what is due unless it is interrupted.
func (f *dueFile) write() {
	if len(f.lines) == 0 {
		_ = f.dir.remove(f.name)
		return
	}
	out, err := f.dir.open(f.name, unix.O_WRONLY|unix.O_CREAT)
	if err != nil {
		return
	}
	defer out.Close() //nolint:errcheck // synced
	text := strings.Join(f.lines, "\n") + "\n"
	size := int64(len(text))
	if _, err := out.WriteString(text); err != nil {
		size = 0
	}
	_ = out.Truncate(size)
	_ = out.Sync()
	_ = unix.Fsync(f.dir.fd)
}
