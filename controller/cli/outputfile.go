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
	if !hasContent || atomicfile.Descriptor(path) >= 0 {
		return nil
	}
	// A file that cannot be read may be the plan of another user.
	if matches, err := BeginsWith(path, signature); matches || err != nil {
		return nil
	}
	return UsageError("%s exists and is not %s; specify another file, or remove it first", path, kind)
}

// BeginsWith reports whether a file begins with signature.
func BeginsWith(path, signature string) (bool, error) {
	f, err := os.Open(path)
	if err != nil {
		return false, err
	}
	defer func() { _ = f.Close() }() // it was only read

	start := make([]byte, len(signature))
	n, _ := io.ReadFull(f, start) // a shorter file differs too
	return string(start[:n]) == signature, nil
}
