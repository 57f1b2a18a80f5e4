package become

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"volant/internal/rootcopy"
	"volant/internal/shellscript"
)

// ownPassword are the methods that ask for the login's own password. Another method would
// present the become user's password as root's, and might lock that account.
var ownPassword = []string{"sudo", "doas", "dzdo"}

// becameRoot is set once a task has become root. Until then the agent does not try to: no playbook
// has asked for it, and the host would report the attempt.
var becameRoot atomic.Bool

// retryInstallAfter is how long a refused installation is not repeated, as the host logs each.
const retryInstallAfter = 10 * time.Minute

// refusal is the last failure to install root's copy.
var refusal struct {
	sync.Mutex // held during an installation
	err        error
	at         time.Time
}

// findRootCopy returns the path of root's copy of the program with this digest, or "".
func findRootCopy(digest string) string {
	for _, dir := range rootcopy.Dirs(os.Geteuid()) {
		path := filepath.Join(dir, "bin", "volant-agent-"+digest[:16])
		if onlyRootWrites(dir) && onlyRootWrites(filepath.Dir(path)) && onlyRootWrites(path) && openToAll(path) {
			return path
		}
	}
	return ""
}

func onlyRootWrites(path string) bool {
	st, err := os.Lstat(path)
	if err != nil {
		return false
	}
	owner, ok := st.Sys().(*syscall.Stat_t)
	return ok && owner.Uid == 0 && st.Mode().Perm()&0o022 == 0
}

// installRootCopy has root install the program, with the task's become method, and returns its path.
func installRootCopy(ctx context.Context, cfg Config, p Params, digest string) (string, error) {
	if cfg.Dir == "" || cfg.public != nil || cfg.NoRootCopy {
		return "", errors.New("this requires an installed agent")
	}
	refusal.Lock()
	defer refusal.Unlock()
	if path := findRootCopy(digest); path != "" {
		return path, nil
	}
	if refusal.err != nil && time.Since(refusal.at) < retryInstallAfter {
		return "", refusal.err
	}
	line := rootcopy.Install(os.Geteuid(), digest, false)
	var said string
	var err error
	switch method := cmp.Or(p.Method[strings.LastIndexByte(p.Method, '.')+1:], "sudo"); {
	case os.Geteuid() == 0:
		said, err = feedDirectly(ctx, cfg, line)
	case !becameRoot.Load():
		return "", errors.New("no task has become root")
	case p.Plugin == nil && slices.Contains(ownPassword, method):
		p.User = "root"
		said, _, err = feed(ctx, cfg, p, line)
	default:
		return "", fmt.Errorf("%s is not supported for this", method)
	}
	var path string
	if err == nil {
		path, err = rootcopy.Installed(said)
	}
	if err != nil && ctx.Err() == nil {
		refusal.err, refusal.at = err, time.Now()
	}
	return path, err
}

// feedDirectly is feed without a become method.
func feedDirectly(ctx context.Context, cfg Config, line string) (string, error) {
	f, err := os.Open(cfg.Binary)
	if err != nil {
		return "", err
	}
	defer f.Close() //nolint:errcheck // only read
	argv := shellscript.Reader()
	cmd := exec.CommandContext(ctx, argv[0], argv[1:]...) //nolint:gosec // a fixed command
	cmd.Stdin = io.MultiReader(strings.NewReader(line), f)
	out, err := cmd.CombinedOutput()
	if len(out) > 0 {
		err = nil // the output has the reason
	}
	return string(out), err
}

// RemoveLoginCopy becomes root with p to remove the copy that root has installed for this login, if
// there is one. Unlike the controller, it can give the become method a terminal. It is best effort:
// the controller tries again, and reports a copy that remains.
func RemoveLoginCopy(ctx context.Context, cfg Config, p Params) {
	uid := os.Geteuid()
	if uid == 0 || !slices.ContainsFunc(rootcopy.Dirs(uid), onlyRootWrites) {
		return
	}

	if cfg.Log == nil {
		cfg.Log = slog.New(slog.DiscardHandler)
	}
	_, _, _ = runLine(ctx, cfg, p, strings.NewReader(rootcopy.Remove(uid)))
}

// removeRootCopy removes the copy of root's own agent.
func removeRootCopy(cfg Config) error {
	if cfg.Dir == "" || os.Geteuid() != 0 {
		return nil
	}
	var errs []error
	for _, dir := range rootcopy.Dirs(0) {
		if onlyRootWrites(dir) {
			errs = append(errs, os.RemoveAll(dir))
		}
	}
	return errors.Join(errs...)
}
