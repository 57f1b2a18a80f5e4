package cli

import (
	"io"
	"os"

	"volant/internal/atomicfile"
)

// CheckOutputFile returns a usage error if writing to path would replace a file that does not begin
// with signature. kind names a file that does, as in "a plan".
func CheckOutputFile(path, signature, kind string) error {
	info, err := os.Stat(path)
	hasContent := err == nil && info.Mode().IsRegular() && info.Size() > 0
	if !hasContent || atomicfile.Descriptor(path) >= 0 || mayBeginWith(path, signature) {
		return nil
	}
	return UsageError("%s exists and is not %s; specify another file, or remove it first", path, kind)
}

func mayBeginWith(path, signature string) bool {
	f, err := os.Open(path)
	if err != nil { // such as the plan of another user
		return true
	}
	defer func() { _ = f.Close() }() // it was only read

	start := make([]byte, len(signature))
	n, _ := io.ReadFull(f, start) // a shorter file differs too
	return string(start[:n]) == signature
}
