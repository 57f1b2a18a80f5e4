package observe

import (
	"cmp"

	"volant/hostagent/undo/system"
)

// Doubts say why changes of accounts and packages may not be a sub-task's own. They are empty without evidence of that.
type Doubts struct{ Accounts, Packages string }

func doubtsOf(overlap string, foreign map[string]string) *Doubts {
	d := &Doubts{overlap, overlap}
	for path, who := range foreign {
		if system.Owns(path) {
			d.Accounts = "the account files were " + byOther + who
		}
	}
	return d
}

// Doubts may be called after End.
func (w *Window) Doubts() (all Doubts) {
	for _, s := range w.spans {
		if d := s.doubts.Load(); d != nil {
			all = Doubts{cmp.Or(all.Accounts, d.Accounts), cmp.Or(all.Packages, d.Packages)}
		}
	}
	return all
}
