package packages

import (
	"bufio"
	"io"
	"os"
	"path/filepath"

	"volant/hostagent/modules/native"
)

// pipList is the versions of packages, by canonical name, that pip would list.
type pipList map[string]string

// pipInstalled reads the packages that are installed in some directories; the first directory takes
// precedence. It returns nil if it finds anything unusual.
func pipInstalled(dirs []string) pipList {
	all := pipList{}
	for _, dir := range dirs {
		entries, err := os.ReadDir(dir)
		if err != nil {
			continue // it need not be there
		}
		for _, e := range entries {
			path := filepath.Join(dir, e.Name())
			var name, version string
			switch filepath.Ext(e.Name()) {
			case ".dist-info":
				name, version = packageMetadata(filepath.Join(path, "METADATA"))
			case ".egg-info":
				if native.IsDir(path) {
					path = filepath.Join(path, "PKG-INFO")
				}
				name, version = packageMetadata(path)
			case ".egg-link", ".egg":
				return nil
			default:
				continue
			}
			if name == "" || version == "" {
				return nil
			}
			if name = canonicalPip(name); all[name] == "" {
				all[name] = version
			}
		}
	}
	return all
}

// maxMetadata bounds the headers of a package's metadata.
const maxMetadata = 1 << 20

// packageMetadata reads name and version from a package's metadata.
func packageMetadata(path string) (name, version string) {
	f, err := os.Open(path)
	if err != nil {
		return "", ""
	}
	defer f.Close() //nolint:errcheck // only read
	s := bufio.NewScanner(io.LimitReader(f, maxMetadata))
	s.Buffer(make([]byte, 4<<10), maxMetadata)
	for s.Scan() && len(s.Bytes()) > 0 && (name == "" || version == "") {
		line := s.Bytes()
		switch {
		case hasField(line, "Name:"):
			name = field(line, "Name:")
		case hasField(line, "Version:"):
			version = field(line, "Version:")
		}
	}
	return name, version
}
