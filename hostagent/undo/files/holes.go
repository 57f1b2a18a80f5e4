package files

import (
	"bytes"
	"os"

	"golang.org/x/sys/unix"
)

const (
	// maxHoles bounds the holes of a state. The last one then extends to the end of the file.
	maxHoles = 1024
	// holeBlock is the unit in which the content of a hole is tested for zeros.
	holeBlock = 4096
)

// hole is the start and the end of a range whose zeros take no space on the disk.
type hole [2]int64

// holes returns those of an open file. It moves the file's offset.
func (d descriptor) holes(size int64) (list []hole) {
	for at := int64(0); at < size; {
		start, err := unix.Seek(int(d), at, unix.SEEK_HOLE)
		if err != nil || start < at || start >= size {
			break
		}
		at, err = unix.Seek(int(d), start, unix.SEEK_DATA)
		if err != nil || at <= start || len(list) == maxHoles-1 { // it fails if no data follows
			at = size
		}
		list = append(list, hole{start, at})
	}
	return list
}

// sparseWriter writes a file from its start, and leaves its holes unallocated. The file must
// already have its final size.
type sparseWriter struct {
	file  *os.File
	at    int64
	holes []hole // that do not end before at
}

func (w *sparseWriter) Write(p []byte) (written int, err error) {
	for rest := p; len(rest) > 0; {
		for len(w.holes) > 0 && w.holes[0][1] <= w.at {
			w.holes = w.holes[1:]
		}

		n, punched := int64(len(rest)), false
		switch {
		case len(w.holes) == 0:
		case w.at < w.holes[0][0]:
			n = min(n, w.holes[0][0]-w.at)
		default:
			n, punched = w.punch(rest[:min(n, w.holes[0][1]-w.at)])
		}
		if !punched {
			if _, err := w.file.WriteAt(rest[:n], w.at); err != nil {
				return written, err
			}
		}
		w.at, written, rest = w.at+n, written+int(n), rest[n:]
	}
	return written, nil
}

// punch frees the blocks of zeros with which p begins, and returns their length. If it does not,
// it returns how much of p is to be written.
func (w *sparseWriter) punch(p []byte) (n int64, punched bool) {
	zeros := int64(len(p) - len(bytes.TrimLeft(p, "\x00")))
	if zeros < int64(len(p)) {
		zeros -= (w.at + zeros) % holeBlock
	}
	if zeros <= 0 {
		return min(int64(len(p)), holeBlock-w.at%holeBlock), false
	}

	// A block is freed only as a whole. The bytes after p are written next, or are past the end.
	length := (w.at+zeros+holeBlock-1)/holeBlock*holeBlock - w.at
	const mode = unix.FALLOC_FL_PUNCH_HOLE | unix.FALLOC_FL_KEEP_SIZE
	return zeros, unix.Fallocate(int(w.file.Fd()), mode, w.at, length) == nil
}
