package observe

import (
	"cmp"

	"volant/hostagent/undo/system"
)

// Uncertainty holds the reasons why changes of accounts and packages may not be a sub-task's own. They are
// empty without evidence of that.
type Uncertainty struct{ Accounts, Packages string }

func uncertaintyOf(overlap string, foreign map[string]string) *Uncertainty {
	d := &Uncertainty{overlap, overlap}
	for path, who := range foreign {
		if system.Owns(path) {
			d.Accounts = "the account files were " + byOther + who
		}
	}
	return d
}

// Uncertainty returns the first reasons that the window's spans have. It may be called after End.
func (w *Window) Uncertainty() (all Uncertainty) {
	for _, s := range w.spans {
		if d := s.uncertainty.Load(); d != nil {
			all = Uncertainty{cmp.Or(all.Accounts, d.Accounts), cmp.Or(all.Packages, d.Packages)}
		}
	}
	return all
}
