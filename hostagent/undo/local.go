package undo

import (
	"os"
	"path/filepath"
	"slices"
	"strings"

	"volant/hostagent/home"
	"volant/hostagent/idle"
	"volant/internal/mounts"
)

// place is the directory of a store and its owner.
type place struct {
	dir string
	uid int
}

// localStores finds the undo stores of root, of become users, and of the agents of the users in
// /etc/passwd. It does not touch remote file systems, which may not answer.
func localStores() (stores []place) {
	remote := mounts.Current()
	add := func(dir string, valid func(uid int) bool) {
		if remote.Holds(dir) {
			return
		}
		if st, err := os.Lstat(dir); err == nil && st.IsDir() {
			if p := (place{dir, ownerOf(st)}); valid(p.uid) && !slices.Contains(stores, p) {
				stores = append(stores, p)
			}
		}
	}
	matches := func(prefix string) []string {
		if remote.Holds(filepath.Dir(prefix)) {
			return nil
		}
		found, _ := filepath.Glob(prefix + "*") // a name that is no pattern has no store
		return found
	}
	add(home.DefaultHome(0, "").Undo(), func(uid int) bool { return uid == 0 })
	passwd, _ := os.ReadFile("/etc/passwd")
	for line := range strings.Lines(string(passwd)) {
		if f := strings.Split(line, ":"); len(f) == 7 && f[2] != "0" {
			for _, dir := range matches(string(home.DefaultHome(1, f[5]))) {
				add(home.Home(dir).Undo(), func(uid int) bool { return uid != 0 }) // a link must not lead root to its own files
			}
		}
	}
	for _, dir := range matches(strings.TrimSuffix(idle.UndoOf(0), "0")) {
		add(dir, func(uid int) bool { return dir == idle.UndoOf(uid) })
	}
	return stores
}
