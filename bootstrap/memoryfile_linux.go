package bootstrap

import (
	"fmt"
	"os"

	"golang.org/x/sys/unix"
)

// memoryFile returns a file without a name that has the content. The caller closes it.
func memoryFile(content []byte) (*os.File, error) {
	fd, err := unix.MemfdCreate("volant", unix.MFD_CLOEXEC)
	if err != nil {
		return nil, fmt.Errorf("creating a file in memory: %w", err)
	}
	file := os.NewFile(uintptr(fd), "volant")
	if _, err := file.WriteAt(content, 0); err != nil {
		_ = file.Close()
		return nil, fmt.Errorf("writing a file in memory: %w", err)
	}
	return file, nil
}
