package undo

import (
	"path/filepath"
	"slices"
	"strings"

	"volant/hostagent/undo/decide"
	"volant/wire"
)

// addMissingLogDirs keeps the configuration of a service whose old content names a log in a
// directory that was removed since. A server such as nginx rejects that only after its reload has
// reported success, so the check would not notice, and the next start would fail.
func (p dataSurvey) addMissingLogDirs() {
	for it, chain := range p.undecided(wire.ChangeFile) {
		if it.New || it.Dir || it.Link || !decide.IsConfig(it.Name) || !rewrites(chain) || p.host.Lockout {
			continue
		}

		old, _ := p.oldContent(chain)
		for _, path := range decide.Words(old) {
			namesLog := filepath.IsAbs(path) && isLog(path) && !strings.Contains(path, "*")
			if !namesLog || !p.removedSince(filepath.Dir(filepath.Clean(path)), it.Time) {
				continue
			}
			if slices.Contains(decide.Words(readStart(it.Name)), path) || len(p.oldServicesOf(it.Name)) == 0 {
				continue
			}

			if p.sim.hidesDiff(chain[0]) {
				path = "a log"
			}
			keepForData(it, "", "its old content names "+path+", whose directory does not exist now")
			break
		}
	}
}
