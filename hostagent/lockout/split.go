package lockout

import (
	"os"
	"path/filepath"

	"volant/hostagent/lockout/gate"
	"volant/wire"
)

// splitFile in a guard's directory is empty unless other hosts keep the run. It belongs to the
// login user, who may no longer be able to become root.
const splitFile = "split"

// NoteSplit serves wire.LockoutSplit.
func NoteSplit(guard string) *wire.LockoutReply {
	dir := gate.Dir(guard)
	if dir == "" || !exists(filepath.Join(dir, gate.Open)) {
		return &wire.LockoutReply{State: wire.LockoutUnknown}
	}
	if err := os.Truncate(filepath.Join(dir, splitFile), 1); err != nil { // works on a full disk
		return &wire.LockoutReply{Error: err.Error()}
	}
	return &wire.LockoutReply{State: wire.LockoutArmed}
}

// isSplit reports whether other hosts keep the run.
func (g *guard) isSplit() bool {
	st, err := os.Lstat(g.file(splitFile))
	return err == nil && st.Size() > 0
}
