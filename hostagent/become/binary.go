package become

import (
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"

	"golang.org/x/sys/unix"

	"volant/hostagent/proc"
	"volant/internal/fileid"
)

// copying is locked while a copy is made.
var copying sync.Mutex

// sourceSuffix names the file beside a copy that holds the fileid.ID of its original.
const sourceSuffix = ".source"

// publicDirs are where a copy may lie that every user can run.
var publicDirs = []string{"/var/tmp", "/tmp", "/dev/shm"}

// reachable returns a path of the agent's program that the become user can run. It is the
// program itself where every user can reach it or the user is root, else a copy. Each use
// checks first that only we or root can have changed the copy.
func reachable(cfg Config, p Params) (string, error) {
	if err := restore(cfg.Binary); err != nil {
		return "", err
	}
	// A plugin that names no user may become any.
	if p.User == "root" || p.User == "" && p.Plugin == nil || openToAll(cfg.Binary) {
		return cfg.Binary, nil
	}
	copying.Lock()
	defer copying.Unlock()
	if cfg.Copy != nil && sound(*cfg.Copy, cfg.Binary) == nil {
		return *cfg.Copy, nil
	}
	note := ""
	if cfg.Dir != "" {
		note = filepath.Join(cfg.Dir, "worker-copy")
		if b, err := os.ReadFile(note); err == nil {
			if path := strings.TrimSpace(string(b)); sound(path, cfg.Binary) == nil {
				return path, nil
			}
		}
	}
	if note != "" {
		_ = removePublic(cfg) // of an older version; what runs from it runs on
	}
	var problems []error
	bases := cfg.public
	if bases == nil {
		bases = publicDirs
	}
	for _, base := range bases {
		path, err := copyTo(base, cfg.Binary)
		if err != nil {
			problems = append(problems, err)
			continue
		}
		if note != "" {
			if err := os.WriteFile(note, []byte(path+"\n"), 0o600); err != nil {
				return "", errors.Join(err, os.RemoveAll(filepath.Dir(path)))
			}
		}
		if cfg.Copy != nil {
			*cfg.Copy = path
		}
		return path, nil
	}
	return "", errors.Join(problems...)
}

// restore writes the agent's program again if it was removed while this agent runs, perhaps
// with its home.
func restore(path string) error {
	copying.Lock()
	defer copying.Unlock()
	if _, err := os.Stat(path); !errors.Is(err, os.ErrNotExist) {
		return nil
	}
	self, err := os.Open("/proc/self/exe")
	if err != nil {
		return fmt.Errorf("the agent's program is missing: %w", err)
	}
	defer self.Close() //nolint:errcheck // only read
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return fmt.Errorf("restoring the agent's program: %w", err)
	}
	return errors.Join(proc.WriteProgram(path, self), os.Chmod(path, 0o755))
}

// openToAll reports whether every user can run path.
func openToAll(path string) bool {
	st, err := os.Stat(path)
	if err != nil || !st.Mode().IsRegular() || st.Mode().Perm()&0o005 != 0o005 {
		return false
	}
	for dir := filepath.Dir(path); ; dir = filepath.Dir(dir) {
		st, err := os.Stat(dir)
		if err != nil || st.Mode().Perm()&0o001 == 0 {
			return false
		}
		if dir == filepath.Dir(dir) {
			return true
		}
	}
}

// sound reports an error when the copy at path must not be used. It and its directory must
// belong to us, be no links and not be writable by others, and it must have been made
// from this version of the original.
func sound(path, original string) error {
	if !filepath.IsAbs(path) {
		return fmt.Errorf("%q is not an absolute path", path)
	}
	for _, p := range []string{filepath.Dir(path), path} {
		st, err := os.Lstat(p)
		if err != nil {
			return err
		}
		owner, ok := st.Sys().(*syscall.Stat_t)
		if !ok || int(owner.Uid) != os.Geteuid() || st.Mode().Perm()&0o022 != 0 {
			return fmt.Errorf("%s is not controlled only by this user", p)
		}
		if p == path && !st.Mode().IsRegular() || p != path && !st.IsDir() {
			return fmt.Errorf("%s has changed", p)
		}
	}
	if from, _ := os.ReadFile(path + sourceSuffix); string(from) != fmt.Sprint(fileid.Stat(original)) {
		return fmt.Errorf("%s is a different version", path)
	}
	return nil
}

// copyTo copies the program into a new directory below base that all may enter.
func copyTo(base, original string) (path string, err error) {
	var fs unix.Statfs_t
	if err := unix.Statfs(base, &fs); err != nil {
		return "", fmt.Errorf("examining %s: %w", base, err)
	}
	if fs.Flags&unix.ST_NOEXEC != 0 {
		return "", fmt.Errorf("%s does not allow execution", base)
	}
	dir := filepath.Join(base, fmt.Sprintf("volant-worker-%d-%s", os.Geteuid(), strings.ToLower(rand.Text()[:12])))
	if err := os.Mkdir(dir, 0o700); err != nil {
		return "", err
	}
	defer func() {
		if err != nil {
			os.RemoveAll(dir)
		}
	}()
	in, err := os.Open(original)
	if err != nil {
		return "", err
	}
	defer in.Close()
	st, err := in.Stat()
	if err != nil {
		return "", err
	}
	path = filepath.Join(dir, "volant-agent")
	if err := errors.Join(proc.WriteProgram(path, in), os.Chmod(path, 0o755)); err != nil {
		return "", fmt.Errorf("copying to %s: %w", path, err)
	}
	if err := errors.Join(os.WriteFile(path+sourceSuffix, fmt.Append(nil, fileid.Of(st)), 0o600), os.Chmod(dir, 0o755)); err != nil {
		return "", err
	}
	return path, sound(path, original)
}

// RemoveCopy removes the copy that workers of other users ran from, when there
// is one: for the agent's uninstall, and for what it leaves at its end.
func RemoveCopy(cfg Config) error {
	copying.Lock()
	defer copying.Unlock()
	return errors.Join(removePublic(cfg), removeRootCopy(cfg))
}

// removePublic removes the copy in a public directory. The caller holds copying.
func removePublic(cfg Config) error {
	// The note is gone if a task has removed the agent's home, as with the user of an image build.
	if cfg.Copy != nil && *cfg.Copy != "" {
		if err := removeCopyAt(*cfg.Copy); err != nil {
			return err
		}
	}
	if cfg.Dir == "" {
		return nil
	}

	note := filepath.Join(cfg.Dir, "worker-copy")
	b, err := os.ReadFile(note)
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	if err := removeCopyAt(strings.TrimSpace(string(b))); err != nil {
		return err
	}
	return os.Remove(note)
}

// removeCopyAt removes the directory of the copy at path, if it belongs to this user.
func removeCopyAt(path string) error {
	dir := filepath.Dir(path)
	if st, err := os.Lstat(dir); err == nil && st.IsDir() && strings.HasPrefix(filepath.Base(dir), "volant-worker-") {
		if owner, ok := st.Sys().(*syscall.Stat_t); ok && int(owner.Uid) == os.Geteuid() {
			return os.RemoveAll(dir)
		}
	}
	return nil
}
