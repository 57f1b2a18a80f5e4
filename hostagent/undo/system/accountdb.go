package system

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strings"
	"sync"
	"syscall"
	"time"

	"volant/hostagent/undo/files"
	"volant/hostagent/undo/resource"
	"volant/internal/fileid"
)

// The account files, in the order in which they are written.
const (
	groupFile   = "/etc/group"
	gshadowFile = "/etc/gshadow"
	shadowFile  = "/etc/shadow"
	passwdFile  = "/etc/passwd"
	subuidFile  = "/etc/subuid"
	subgidFile  = "/etc/subgid"

	lockFile = "/etc/.pwd.lock" // of lckpwdf(3)
)

var accountFiles = [...]string{groupFile, gshadowFile, shadowFile, passwdFile, subuidFile, subgidFile}

// AccountFiles returns the paths of the account database.
func AccountFiles() [len(accountFiles)]string { return accountFiles }

// fieldCounts tell entries from other lines.
var fieldCounts = map[string]int{groupFile: 4, gshadowFile: 4, shadowFile: 9, passwdFile: 7, subuidFile: 3, subgidFile: 3}

// Owns reports whether a file belongs to the account database, which is reversed entry by entry.
func Owns(name string) bool {
	for _, file := range accountFiles {
		if rest, ok := strings.CutPrefix(name, file); ok { // passwd-, passwd+, passwd.lock, passwd.1234
			return rest == "" || rest == "-" || rest == "+" || rest == ".lock" || strings.TrimRight(rest, "0123456789") == "."
		}
	}
	return name == lockFile
}

// snapshot has the account files and their backups by name. It is never modified.
type snapshot map[string]smallFile

// database has the account files by name.
type database map[string]*table

func (s snapshot) parse() database {
	db := database{}
	for _, file := range accountFiles {
		db[file] = &table{file: file}
		for line := range strings.SplitSeq(string(s[file].Data), "\n") {
			db[file].lines = append(db[file].lines, strings.Split(line, ":"))
		}
	}
	return db
}

var lastSnapshot struct {
	sync.Mutex // guards what follows
	ids        [2 * len(accountFiles)]fileid.ID
	files      snapshot
}

// readAccounts reads the account files unless they are unchanged. For users other than root, those that they
// may not read are absent.
func readAccounts() (snapshot, error) {
	last := &lastSnapshot
	last.Lock()
	defer last.Unlock()
	ids := last.ids
	for i, file := range accountFiles {
		ids[2*i], ids[2*i+1] = fileid.Stat(file).Key(), fileid.Stat(file+"-").Key()
	}
	if ids == last.ids && last.files != nil {
		return last.files, nil
	}
	all := snapshot{}
	for _, file := range accountFiles {
		for _, name := range []string{file, file + "-"} {
			f, err := readSmall(name)
			if err != nil && (os.Geteuid() == 0 || !errors.Is(err, os.ErrPermission)) {
				return nil, err
			}
			f.attributes, _ = Files(files.Kind{}).Read(context.Background(), name, nil) // absent on both sides if they cannot be read
			all[name] = f
		}
	}
	last.ids, last.files = ids, all
	return all, nil
}

// backup is the copy that the account tools keep of a file, such as /etc/passwd-. It is restored
// when that file has the content with this digest again.
type backup struct {
	Of     string
	Digest [sha256.Size]byte
	File   smallFile
}

func (s snapshot) backups() []byte {
	var list []backup
	for _, file := range accountFiles {
		list = append(list, backup{file, sha256.Sum256(s[file].Data), s[file+"-"]})
	}
	return encode(list)
}

// readAccount is Kind.Read for the kinds in the account files.
func readAccount(content io.Writer, state func(database) resource.State) (resource.State, error) {
	now, err := readAccounts()
	if err != nil {
		return resource.State{}, err
	}
	if content != nil {
		_, err = content.Write(now.backups())
	}
	return state(now.parse()), err
}

// editing serializes this process's edits, which its lock on lockFile does not.
var editing sync.Mutex

// accountLockTimeout is the timeout of lckpwdf(3).
const accountLockTimeout = 15 * time.Second

func lockAccounts(ctx context.Context) (unlock func(), err error) {
	editing.Lock()
	f, err := os.OpenFile(lockFile, os.O_WRONLY|os.O_CREATE, 0o600)
	unlock = func() {
		_ = f.Close()
		editing.Unlock()
	}
	for deadline := time.Now().Add(accountLockTimeout); err == nil; {
		if err = syscall.FcntlFlock(f.Fd(), syscall.F_SETLK, &syscall.Flock_t{Type: syscall.F_WRLCK}); err == nil {
			return unlock, nil
		}
		if (errors.Is(err, syscall.EAGAIN) || errors.Is(err, syscall.EACCES)) && time.Now().Before(deadline) {
			select {
			case <-ctx.Done():
			case <-time.After(50 * time.Millisecond):
			}
			err = ctx.Err()
		}
	}
	unlock()
	return nil, fmt.Errorf("locking the account files: %w", err)
}

// editAccounts applies a change under the lock of the account files. In check mode it writes nothing.
func editAccounts(ctx context.Context, r resource.Restoration, change func(database) error) error {
	if !r.Check {
		unlock, err := lockAccounts(ctx)
		if err != nil {
			return err
		}
		defer unlock()
	}
	now, err := readAccounts()
	if err != nil {
		return err
	}
	db := now.parse()
	if err := change(db); err != nil || r.Check {
		return err
	}
	content, err := readAll(r.Content)
	if err != nil {
		return err
	}
	backups, err := decode[[]backup](content)
	if err != nil {
		return err
	}
	defer flushCaches(ctx)
	ctx = context.WithoutCancel(ctx) // the files must agree with each other
	for _, file := range accountFiles {
		f := now[file]
		if data := db[file].bytes(); !bytes.Equal(data, f.Data) {
			if !f.Exists {
				f = smallFile{Exists: true, Mode: defaultMode(file)}
			}
			f.Data = data
			if err := f.write(ctx, file, f.attributes); err != nil {
				return err
			}
		}
		for _, b := range backups {
			if b.Of == file && b.Digest == sha256.Sum256(f.Data) && !bytes.Equal(encode(b.File), encode(now[file+"-"])) {
				if err := b.File.write(ctx, file+"-", f.attributes); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

func defaultMode(file string) fs.FileMode {
	if strings.HasSuffix(file, "shadow") {
		return 0o600
	}
	return 0o644
}

// flushCaches makes name services read the files again, as the account tools do. They fail if they do not run.
func flushCaches(ctx context.Context) {
	for _, argv := range [][]string{{"nscd", "-i", "passwd"}, {"nscd", "-i", "group"}, {"sss_cache", "-UG"}} {
		if installed(argv[0]) {
			_, _ = query(ctx, argv...)
		}
	}
}
