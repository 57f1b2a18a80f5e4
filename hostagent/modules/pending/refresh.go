package pending

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// UseFreshLists makes later answers rest on a refreshed copy of the package lists, since a plan
// must not refresh those of the host. The caller calls Close afterward, also after an error.
func (h *Host) UseFreshLists(ctx context.Context) error {
	// Lists can be too large for a directory in memory, and apt downloads them as another user.
	dir, err := os.MkdirTemp("/var/tmp", "volant-lists-")
	if err != nil {
		return fmt.Errorf("creating a temporary directory: %w", err)
	}
	h.fresh, h.listing = dir, nil
	if err := os.Chmod(dir, 0o755); err != nil {
		return fmt.Errorf("creating a temporary directory: %w", err)
	}
	switch h.manager {
	case "":
		return errors.New(unsupported)
	case "apt":
		return h.refreshApt(ctx)
	}
	return h.refreshDnf(ctx)
}

// Close removes the copy that UseFreshLists has made.
func (h *Host) Close() error {
	if h.fresh == "" {
		return nil
	}
	return os.RemoveAll(h.fresh)
}

// freshLists is the directory of the copied lists.
func (h *Host) freshLists() string { return filepath.Join(h.fresh, "lists") }

// apt returns the command line of one of apt's programs, with the options that select the lists.
func (h *Host) apt(program string, args ...string) []string {
	argv := []string{program}
	if h.fresh != "" {
		argv = append(argv, "-o", "Dir::State::lists="+h.freshLists(), "-o", "Dir::Cache="+h.fresh)
	}
	return append(argv, args...)
}

func (h *Host) refreshApt(ctx context.Context) error {
	// The hooks would tell the host's programs that its own lists are fresh.
	config := filepath.Join(h.fresh, "apt.conf")
	err := errors.Join(copyLists("/var/lib/apt/lists", h.freshLists()), os.WriteFile(config, []byte("#clear APT::Update;\n"), 0o600))
	if err != nil {
		return fmt.Errorf("copying the package lists: %w", err)
	}
	_, err = h.run(ctx, h.apt("apt-get", "-c", config, "-qq", "-o", "APT::Update::Error-Mode=any", "update"))
	return err
}

func (h *Host) refreshDnf(ctx context.Context) error {
	if err := copyLists(h.dnfCache(), h.freshLists()); err != nil {
		return fmt.Errorf("copying the package lists: %w", err)
	}
	_, err := h.run(ctx, append(h.privateDnf(h.freshLists(), h.fresh), "--quiet", "--assumeyes", "--refresh", "makecache"))
	return err
}

// copyLists copies a directory of package lists with their modification times, so that a refresh
// fetches only what has changed. It leaves out downloads and locks.
func copyLists(from, to string) error {
	if err := os.Mkdir(to, 0o755); err != nil {
		return err
	}
	entries, err := os.ReadDir(from)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	for _, entry := range entries {
		name := entry.Name()
		source, target := filepath.Join(from, name), filepath.Join(to, name)
		switch {
		case err != nil:
			return err
		case slices.Contains([]string{"packages", "partial", "auxfiles", "lock"}, name), strings.HasSuffix(name, ".pid"):
		case entry.IsDir():
			err = copyLists(source, target)
		case entry.Type().IsRegular():
			err = copyList(source, target)
		}
	}
	return err
}

func copyList(from, to string) error {
	source, err := os.Open(from)
	if err != nil {
		return err
	}
	defer source.Close() //nolint:errcheck // only read
	info, err := source.Stat()
	if err != nil {
		return err
	}
	target, err := os.OpenFile(to, os.O_CREATE|os.O_EXCL|os.O_WRONLY, info.Mode().Perm())
	if err != nil {
		return err
	}
	_, err = io.Copy(target, source)
	return errors.Join(err, target.Close(), os.Chtimes(to, info.ModTime(), info.ModTime()))
}
