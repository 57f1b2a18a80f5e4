package python

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"volant/internal/atomicfile"
	"volant/internal/py/value"
)

// Join combines an extra directory with a base: for every package below ansible that both
// have, the extra's __init__.py also searches the base's. A module that restarts itself
// under another interpreter has only the extra directory on its path. Join must be called
// once for a pair, before its first use; extra then belongs to that base.
func Join(base, extra string) error {
	root := filepath.Join(extra, "ansible")
	if _, err := os.Stat(root); errors.Is(err, fs.ErrNotExist) {
		if err := os.MkdirAll(filepath.Join(root, "module_utils"), 0o755); err != nil {
			return fmt.Errorf("staging a module: %w", err)
		}
	}
	if err := os.MkdirAll(filepath.Join(root, "module_utils"), 0o755); err != nil {
		return fmt.Errorf("staging a module: %w", err)
	}
	return filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return fmt.Errorf("staging a module: %w", err)
		}
		if !d.IsDir() {
			return nil
		}
		rel, err := filepath.Rel(extra, path)
		if err != nil {
			return fmt.Errorf("staging a module: %w", err)
		}
		theirs, err := os.ReadFile(filepath.Join(base, rel, "__init__.py"))
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		if err != nil {
			return fmt.Errorf("staging a module: %w", err)
		}
		return joinInit(filepath.Join(path, "__init__.py"), theirs, filepath.Join(base, rel))
	})
}

// joinMark ends an __init__.py that was joined, so that it is not joined twice.
const joinMark = "# joined\n"

func joinInit(file string, theirs []byte, dir string) error {
	ours, err := os.ReadFile(file)
	switch {
	case err == nil && strings.HasSuffix(string(ours), joinMark):
		return nil
	case errors.Is(err, fs.ErrNotExist):
		ours = theirs
	case err != nil:
		return fmt.Errorf("staging a module: %w", err)
	}
	text := strings.TrimRight(string(ours), "\n") + "\n__path__.append(" + value.Repr(dir) + ")  " + joinMark
	if err := atomicfile.Replace(file, []byte(text), 0o644); err != nil {
		return fmt.Errorf("staging a module: %w", err)
	}
	return nil
}
