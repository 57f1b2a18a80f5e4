package projects

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"volant/controller/server/storage/datadir"
)

// VariableNames returns the names that have an entry in any host_vars or group_vars directory of
// a project, with and without their extensions. It searches the whole checkout, because each
// imported playbook has its own, and also next to the inventories of enrolled hosts.
func (m *Manager) VariableNames(p *Project) (names []string, _ error) {
	s := m.state(p.Name)
	if s.userErr != nil {
		return nil, s.userErr
	}
	read := func(dir string) error {
		for _, kind := range []string{"host_vars", "group_vars"} {
			entries, err := os.ReadDir(filepath.Join(dir, kind))
			if err != nil && !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, syscall.ENOTDIR) {
				return err
			}
			for _, e := range entries {
				names = append(names, e.Name(), strings.TrimSuffix(e.Name(), filepath.Ext(e.Name())))
			}
		}
		return nil
	}
	seen := map[string]bool{} // links may form a cycle
	var search func(dir string) error
	search = func(dir string) error {
		entries, err := os.ReadDir(dir)
		if errors.Is(err, fs.ErrPermission) { // runs cannot list it either
			return nil
		}
		seen[dir] = true
		if len(seen) > maxDigestEntries {
			return errTooLarge
		}
		err = cmp.Or(err, read(dir))
		for _, e := range entries {
			if next := directoryOf(dir, e); err == nil && next != "" && !seen[next] {
				err = search(next)
			}
		}
		return err
	}
	state := s.stateDir()
	err := s.user.Do(func() error {
		return errors.Join(read(state), read(filepath.Join(state, datadir.EnrolledByProject)), search(cmp.Or(p.root, p.Path)))
	})
	return names, err
}

// directoryOf returns the directory that an entry is or links to, or "". It leaves out git's own,
// and links to a directory above, such as /.
func directoryOf(parent string, e fs.DirEntry) string {
	path := filepath.Join(parent, e.Name())
	if e.IsDir() && e.Name() != ".git" {
		return path
	}
	if e.Type()&fs.ModeSymlink == 0 {
		return ""
	}
	target, err := filepath.EvalSymlinks(path)
	if err != nil || strings.HasPrefix(path, strings.TrimSuffix(target, "/")+"/") {
		return ""
	}
	if st, err := os.Stat(target); err != nil || !st.IsDir() {
		return ""
	}
	return target
}
