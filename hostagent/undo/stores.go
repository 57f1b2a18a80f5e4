package undo

import (
	"os"
	"path/filepath"
	"slices"
	"strings"

	"volant/hostagent/home"
	"volant/hostagent/idle"
)

// Location is where a user's undo data is.
type Location struct {
	Dir string
	UID int
}

// Stores finds the undo stores of this host: those of become users, of root, of the agents of
// the users in /etc/passwd, and of the given homes. Only its owner may use a store.
func Stores(homes ...home.Home) (stores []Location) {
	homes = append(slices.Clone(homes), home.DefaultHome(0, ""))
	passwd, _ := os.ReadFile("/etc/passwd")
	for line := range strings.Lines(string(passwd)) {
		if f := strings.Split(line, ":"); len(f) == 7 && f[2] != "0" {
			found, _ := filepath.Glob(string(home.DefaultHome(1, f[5])) + "*")
			for _, dir := range found {
				if home.Home(dir).CheckHost() == nil {
					homes = append(homes, home.Home(dir))
				}
			}
		}
	}
	add := func(dir string, valid func(uid int) bool) {
		if st, err := os.Lstat(dir); err == nil && st.IsDir() {
			if uid := ownerOf(st); valid(uid) && !slices.Contains(stores, Location{dir, uid}) {
				stores = append(stores, Location{dir, uid})
			}
		}
	}
	for _, h := range homes {
		add(h.Undo(), func(int) bool { return h != "" })
	}
	others, _ := filepath.Glob(strings.TrimSuffix(idle.UndoOf(0), "0") + "*")
	for _, dir := range others {
		add(dir, func(uid int) bool { return dir == idle.UndoOf(uid) })
	}
	return stores
}
