// Package datadir defines the layout of the server's data directory, and locks and checks it.
//
// [Lock] gives the directory to one process at a time. [Check] keeps a server that has lost its
// data from starting as if it were new. It must be called before Lock, whose file is the evidence
// that a server has used the directory.
//
// Packages that keep files there, such as projects, secrets and backup, take their names from this
// package, which imports none of them.
package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"volant/internal/filelock"
)

// Names in the directory.
const (
	Database = "volant.db"
	Records  = "records"
	// DamagedDatabase begins the names of databases that a repair has replaced.
	DamagedDatabase = Database + ".damaged-"
	// Export is the content of PostgreSQL in a backup, and after a restore.
	Export = "export.db"
	// RecordCache has copies of the records of other servers.
	RecordCache = ".cache-records"
	// Projects has what is fetched from git repositories, and can be fetched again.
	Projects = "projects"
	// Enrolled is the inventory of the enrolled hosts that belong to no project.
	Enrolled = "enrolled.yml"
	// EnrolledByProject has the file PROJECT.yml with those that are assigned to a project.
	EnrolledByProject = "enrolled.d"
	// ClusterID names the server among those that share a database.
	ClusterID = "cluster.id"
	// Lease tells runs whether their server still owns them.
	Lease = "server.lease"
	// Address has the local URL of the running server, which locks the file.
	Address = "server.address"
	// Policy has the teams and access as the audit log last saw them.
	Policy = "policy.json"
	// DatabaseMark shows whether the database was put back to an earlier state.
	DatabaseMark = "database.mark"
	// lockName is the file that the server locks. The lock is released however the process exits.
	lockName = "server.lock"
)

// ErrInUse says that a server runs on the directory.
var ErrInUse = errors.New("another server is using this directory; stop it first, or specify another directory with --dir")

// Lock creates the directory if necessary, and locks it for this process until the file is closed.
func Lock(dir string) (*os.File, error) {
	if err := create(dir); err != nil {
		return nil, fmt.Errorf("creating the data directory: %w", err)
	}
	f, err := os.OpenFile(filepath.Join(dir, lockName), os.O_RDWR|os.O_CREATE, 0o600)
	switch {
	case errors.Is(err, fs.ErrPermission), errors.Is(err, unix.EROFS):
		return nil, fmt.Errorf("this user cannot write to the data directory; specify another one with --dir: %w", err)
	case err != nil:
		return nil, fmt.Errorf("opening the data directory: %w", err)
	}
	if err := filelock.TryLock(f); err != nil {
		if errors.Is(err, unix.EWOULDBLOCK) {
			err = fmt.Errorf("%s: %w", dir, ErrInUse)
		}
		return nil, errors.Join(err, f.Close())
	}
	if err := Own(dir, f.Name()); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// InUse reports whether a server runs on the directory.
func InUse(dir string) bool {
	f, err := Lock(dir)
	if err == nil {
		_ = f.Close() // only locked
	}
	return errors.Is(err, ErrInUse)
}

// Own gives a file that root made in the directory to the directory's owner, as which the
// server runs.
func Own(dir, path string) error {
	if os.Geteuid() != 0 {
		return nil
	}
	st, err := os.Stat(dir)
	if err != nil {
		return fmt.Errorf("changing the owner of a file in the data directory: %w", err)
	}
	owner, ok := st.Sys().(*syscall.Stat_t)
	if !ok || owner.Uid == 0 {
		return nil
	}
	if err := os.Lchown(path, int(owner.Uid), int(owner.Gid)); err != nil {
		return fmt.Errorf("changing the owner of a file in the data directory: %w", err)
	}
	return nil
}

// scratch is the prefix of temporary files: unfinished ones, and those that can be recreated. The directory
// may be the home of the server's user, so other hidden names, such as .ssh, count as data.
var scratch = []string{workPrefix, Restoring, DamagedDatabase, ".volant-", ".import-", ".index", ".cache"}

// Scratch reports whether a name in the directory is not part of the server's data, or belongs to one process.
func Scratch(name string) bool {
	base := filepath.Base(name)
	switch base {
	case lockName, Lease, Address, DatabaseMark, Database + "-wal", Database + "-shm", Database + "-journal":
		return true
	}
	return filepath.Ext(base) == ".new" || slices.ContainsFunc(scratch, func(prefix string) bool { return strings.HasPrefix(base, prefix) })
}
