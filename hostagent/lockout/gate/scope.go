package gate

import (
	"encoding/json"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"

	"golang.org/x/sys/unix"

	"volant/internal/atomicfile"
	"volant/wire"
)

// scopePath is the file in a private directory that says how a revert saves what it replaces in the
// stores of a user.
func scopePath(private string, uid int) string {
	return filepath.Join(private, strconv.Itoa(uid)+".json")
}

// writeScope leaves the run's recipients and limits for the guard. The guard's own recipient is
// left out, since its key ends with the revert.
func writeScope(private string, run *wire.UndoScope, guardRecipient string) error {
	path := scopePath(private, os.Geteuid())
	if unix.Access(path, unix.F_OK) == nil {
		return nil
	}

	text, err := json.Marshal(&wire.UndoScope{
		Recipients: slices.DeleteFunc(slices.Clone(run.Recipients), func(r string) bool { return r == guardRecipient }),
		Tracked:    run.Tracked, MaxAge: run.MaxAge, MaxBytes: run.MaxBytes, User: run.User, Commit: run.Commit,
	})
	if err != nil {
		return err
	}
	return atomicfile.Write(path, text, atomicfile.Options{Mode: 0o600, Anew: true, Sync: true})
}

// ReadScope returns the recipients and limits of the sub-tasks that a user ran, or nil if that user
// has registered no store.
func ReadScope(private string, uid int) *wire.UndoScope {
	f, err := os.OpenFile(scopePath(private, uid), os.O_RDONLY|unix.O_NOFOLLOW|unix.O_NONBLOCK, 0)
	if err != nil {
		return nil
	}
	defer f.Close() //nolint:errcheck // only read

	var st unix.Stat_t
	if unix.Fstat(int(f.Fd()), &st) != nil || int(st.Uid) != uid || st.Mode&unix.S_IFMT != unix.S_IFREG {
		return nil
	}

	scope := new(wire.UndoScope)
	if json.NewDecoder(io.LimitReader(f, wire.MaxLockoutMessage)).Decode(scope) != nil || len(scope.Recipients) == 0 {
		return nil
	}
	return scope
}
