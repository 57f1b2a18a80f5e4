package projects

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// maxLinesBytes is how much of some files FilesLines splits into lines.
const maxLinesBytes = 4 << 20

// FilesDigest identifies the content of some files and directories of a project, by their names
// in a run's record. If one belongs to an installed role or collection, the requirements count too.
// Every server computes the same digest for a commit.
func (m *Manager) FilesDigest(p *Project, names []string) (string, error) {
	sum := sha256.New()
	versions := m.Branches(p) + m.Lock(p)
	err := m.state(p.Name).user.Do(func() error {
		w, installed, err := walkNamed(p, names)
		if err != nil {
			return err
		}
		if installed {
			sum.Write([]byte(versions))
		}
		for _, e := range w.entries {
			if e.mode.IsRegular() {
				_, _ = fmt.Fprintf(sum, "%q %x\n", e.path, digestFile(filepath.Join(w.root, e.path), e.size)) // a hash never fails
			}
		}
		return nil
	})
	return hex.EncodeToString(sum.Sum(nil)), err
}

// Line is a line of a project's file.
type Line struct{ File, Text string }

// FilesLines counts the lines of the files that FilesDigest covers. It fails if they are too large.
func (m *Manager) FilesLines(p *Project, names []string) (map[Line]int, error) {
	counts := map[Line]int{}
	err := m.state(p.Name).user.Do(func() error {
		w, _, err := walkNamed(p, names)
		if err != nil {
			return err
		}

		var size int64
		for _, e := range w.entries {
			if !e.mode.IsRegular() {
				continue
			}
			if size += e.size; size > maxLinesBytes {
				return fmt.Errorf("the files have more than %d bytes", maxLinesBytes)
			}
			content, err := os.ReadFile(filepath.Join(w.root, e.path))
			if err != nil {
				return fmt.Errorf("counting lines: %w", err)
			}
			for line := range bytes.Lines(content) {
				counts[Line{e.path, string(bytes.TrimSuffix(line, []byte("\n")))}]++
			}
		}
		return nil
	})
	return counts, err
}

// walkNamed lists some files and directories of a project, by their names in a run's record. If one
// belongs to an installed role or collection, it says so and lists the requirements too.
func walkNamed(p *Project, names []string) (w *walk, installed bool, _ error) {
	w = &walk{root: p.Path, visited: map[[2]uint64]bool{}}
	visit := func(name string) error {
		if filepath.IsAbs(name) || !filepath.IsLocal(filepath.Join(p.Directory, name)) {
			return nil
		}
		return w.visit(filepath.Clean(name))
	}

	for _, name := range names {
		before := len(w.entries)
		if err := visit(name); err != nil {
			return nil, false, err
		}
		mayBeInstalled := strings.HasPrefix(name, "roles/") || strings.HasPrefix(name, "ansible_collections/")
		installed = installed || (mayBeInstalled && len(w.entries) == before)
	}
	if !installed {
		return w, false, nil
	}

	for _, name := range slices.Sorted(slices.Values(p.requirements)) {
		if err := visit(name); err != nil {
			return nil, false, err
		}
	}
	return w, true, nil
}
