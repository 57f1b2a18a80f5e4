package cli

import (
	"volant/internal/atomicfile"
	"volant/internal/source"
)

// maxKeyFile bounds a private key.
const maxKeyFile = 1 << 20

// inheritedText is the text of a file that this process was started with, such as
// /dev/fd/3. Programs that are started from here could not open it. It is "" for other
// files, and for one that cannot be read: the login says so then.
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
