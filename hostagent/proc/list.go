package proc

import (
	"bytes"
	"errors"
	"io/fs"
	"iter"
	"math"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"volant/internal/fileio"
)

// PIDs yields the numbers of the processes that run. dir is where the kernel shows
// them, /proc.
func PIDs(dir string) iter.Seq[int] {
	return func(yield func(int) bool) {
		d, err := os.Open(dir)
		if err != nil {
			return
		}
		names, _ := d.Readdirnames(-1) // what could be read counts
		_ = d.Close()
		for _, name := range names {
			if pid, err := strconv.Atoi(name); err == nil && !yield(pid) {
				return
			}
		}
	}
}

// Commands yields each process that runs with its command line. Threads of the
// kernel and processes that ended meanwhile are left out.
func Commands(dir string) iter.Seq2[int, []string] {
	return func(yield func(int, []string) bool) {
		var line bytes.Buffer
		for pid := range PIDs(dir) {
			line.Reset()
			err := fileio.CopyFile(&line, filepath.Join(dir, strconv.Itoa(pid), "cmdline"), math.MaxInt32)
			if err != nil || line.Len() == 0 {
				continue
			}
			if !yield(pid, strings.Split(strings.TrimSuffix(line.String(), "\x00"), "\x00")) {
				return
			}
		}
	}
}

// Shares reports whether an absolute path names the same file for a process as for this one.
// For a process in a container it does not. Of a path that does not exist, the directory above
// counts. The answer is yes where the kernel does not show the process's root.
func Shares(pid int, path string) bool {
	ours, err := os.Stat(path)
	if err != nil {
		above := filepath.Dir(path)
		return above == path || Shares(pid, above)
	}
	theirs, err := os.Stat(filepath.Join("/proc", strconv.Itoa(pid), "root", path))
	return errors.Is(err, fs.ErrPermission) || err == nil && os.SameFile(ours, theirs)
}
