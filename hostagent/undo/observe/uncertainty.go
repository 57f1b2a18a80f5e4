package observe

import (
	"cmp"
	"path/filepath"
	"slices"

	"volant/hostagent/undo/system"
)

// Uncertainty holds the reasons why changes of accounts and packages may not be a sub-task's own. They are
// empty without evidence of that.
type Uncertainty struct {
	Accounts, Packages string
	// AccountsByOther says that the reason in Accounts is a write of another process.
	AccountsByOther bool
	// AccountsIdentified says that the kernel named all who wrote to the account files.
	AccountsIdentified bool
}

var accountFiles = []string{"/etc/passwd", "/etc/shadow", "/etc/group"}

func (t *tree) uncertainty(overlap string) *Uncertainty {
	d := &Uncertainty{Accounts: overlap, Packages: overlap}
	foreign := t.watch.foreignChanges()
	d.AccountsIdentified = within("/etc", t.root) && !slices.ContainsFunc(accountFiles, t.anonymous)
	for path, who := range foreign {
		if system.Owns(path) {
			d.Accounts, d.AccountsByOther = "the account files were "+ByOther+who, true
		}
	}
	return d
}

// Uncertainty returns the first reasons that the window's spans have. It may be called after End.
func (w *Window) Uncertainty() (all Uncertainty) {
	for _, s := range w.spans {
		if d := s.uncertainty.Load(); d != nil {
			if all.Accounts == "" {
				all.Accounts, all.AccountsByOther = d.Accounts, d.AccountsByOther
			}
			all.Packages = cmp.Or(all.Packages, d.Packages)
			all.AccountsIdentified = all.AccountsIdentified || d.AccountsIdentified
		}
	}
	return all
}

// anonymous reports whether a process may have changed a path without being identified.
func (t *tree) anonymous(path string) bool {
	w := t.watch
	if w == nil || w.source != (fanotify{}) || t.blind[path] || t.blind[filepath.Dir(path)] {
		return true
	}

	w.mu.Lock()
	defer w.mu.Unlock()
	for ; path != "/"; path = filepath.Dir(path) {
		if w.unidentified[path] {
			return true
		}
	}
	return w.unidentified["/"]
}
