package cli

import (
	"volant/internal/atomicfile"
	"volant/internal/source"
)

// maxKeyFile bounds a private key.
const maxKeyFile = 1 << 20

// inheritedText returns the content of an inherited file descriptor such as /dev/fd/3, which child
// processes could not open. It returns "" for other files, and for one that cannot be read: the login
// reports that error.
func inheritedText(path string) string {
	if path == "" || atomicfile.Descriptor(path) < 0 {
		return ""
	}
	text, err := source.Read(nil, path, maxKeyFile)
	if err != nil || len(text) > maxKeyFile {
		return ""
	}
	return string(text)
}
