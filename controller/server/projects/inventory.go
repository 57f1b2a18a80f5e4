package projects

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// StaticInventory reports whether the project's files alone determine the hosts and variables of
// some inventory sources. In doubt, they do not.
func (m *Manager) StaticInventory(p *Project, sources []string) (static bool) {
	w := &walk{root: p.Path, visited: map[[2]uint64]bool{}}
	_ = m.state(p.Name).user.Do(func() error {
		for _, source := range sources {
			before := len(w.entries)
			if !strings.Contains(source, ",") && (!filepath.IsLocal(source) || w.visit(source) != nil || len(w.entries) == before) {
				return nil
			}
		}
		static = !slices.ContainsFunc(w.entries, func(e entry) bool {
			if !e.mode.IsRegular() || strings.Contains(e.path, "_vars/") {
				return false
			}
			text, err := os.ReadFile(filepath.Join(w.root, e.path))
			return err != nil || e.mode&0o111 != 0 || strings.Contains("\n"+string(text), "\nplugin:")
		})
		return nil
	})
	return static
}
