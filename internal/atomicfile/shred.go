package atomicfile

import (
	"crypto/rand"
	"io"
	"os"
)

// Shred overwrites a file with random bytes three times. This is best effort: many file systems
// keep the old data.
func Shred(f *os.File) {
	st, err := f.Stat()
	if err != nil || !st.Mode().IsRegular() {
		return
	}
	for range 3 {
		if _, err := f.Seek(0, io.SeekStart); err != nil {
			return
		}
		if _, err := io.CopyN(f, rand.Reader, st.Size()); err != nil {
			return
		}
		_ = f.Sync()
	}
}
