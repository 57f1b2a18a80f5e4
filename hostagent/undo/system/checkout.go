package system

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"

	"volant/hostagent/undo/resource"
	"volant/internal/fileio"
)

// checkoutState is the head of a git working copy. Branch is empty if it is detached.
type checkoutState struct{ Branch, Commit string }

func (s checkoutState) String() string {
	if s.Branch == "" {
		return fmt.Sprintf("commit %.12s", s.Commit)
	}
	return fmt.Sprintf("%s at %.12s", s.Branch, s.Commit)
}

// checkoutKind switches a working copy between commits. The repository has the content of both, so
// none is saved. Reading starts no program, because every converged git task does it.
type checkoutKind struct{ byCounterAction }

// IsCheckout reports whether dir is a working copy whose head can be read.
func IsCheckout(dir string) bool {
	_, err := readHead(dir)
	return err == nil
}

func (checkoutKind) Read(_ context.Context, dir string, _ io.Writer) (resource.State, error) {
	head, err := readHead(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return resource.State{}, nil
	}
	if err != nil {
		return resource.State{}, fmt.Errorf("reading the head of %s: %w", dir, err)
	}
	return resource.State{Data: encode(head), Summary: head.String()}, nil
}

func readGitFile(dir, name string) (string, error) {
	const limit = 32 << 20
	f, err := fileio.OpenFile(filepath.Join(dir, ".git", name), os.O_RDONLY|unix.O_NOFOLLOW|unix.O_NONBLOCK, 0)
	if err != nil {
		return "", err
	}
	defer f.Close() //nolint:errcheck // only read

	if info, err := f.Stat(); err != nil || !info.Mode().IsRegular() {
		return "", fmt.Errorf(".git/%s is not a regular file", name)
	}
	text, err := io.ReadAll(io.LimitReader(f, limit))
	return strings.TrimSpace(string(text)), err
}

func readHead(dir string) (head checkoutState, err error) {
	head.Commit, err = readGitFile(dir, "HEAD")
	if branch, ok := strings.CutPrefix(head.Commit, "ref: refs/heads/"); ok {
		head.Branch = branch
		head.Commit, err = readBranch(dir, branch)
	}
	if err != nil {
		return head, err
	}

	hasLength := len(head.Commit) == 40 || len(head.Commit) == 64
	if !hasLength || strings.Trim(head.Commit, "0123456789abcdef") != "" {
		return head, errors.New("it is not a commit")
	}
	return head, nil
}

func readBranch(dir, branch string) (commit string, err error) {
	if !filepath.IsLocal(branch) || strings.HasPrefix(branch, "-") {
		return "", errors.New("the branch has an invalid name")
	}
	ref := "refs/heads/" + branch
	if commit, err = readGitFile(dir, ref); !errors.Is(err, fs.ErrNotExist) {
		return commit, err
	}

	packed, err := readGitFile(dir, "packed-refs")
	if err != nil {
		return "", err
	}
	for line := range strings.SplitSeq(packed, "\n") {
		if commit, name, _ := strings.Cut(line, " "); name == ref {
			return commit, nil
		}
	}
	return "", fs.ErrNotExist
}

func (checkoutKind) Restore(ctx context.Context, r resource.Restoration) error {
	from, fromErr := decode[checkoutState](r.From.Data)
	to, toErr := decode[checkoutState](r.To.Data)
	if err := errors.Join(fromErr, toErr); err != nil {
		return err
	}
	if to.Branch != "" && to.Branch != from.Branch {
		tip, err := readBranch(r.Name, to.Branch)
		if err == nil && tip != to.Commit {
			return conflict("the branch %s has other commits now", to.Branch)
		}
	}

	w, err := openWorkingCopy(r)
	if err != nil {
		return err
	}
	if err := w.checkClean(ctx); err != nil {
		return err
	}
	if err := w.checkSwitch(ctx, to.Commit); err != nil || r.Check {
		return err
	}

	args := []string{"checkout", "--quiet", "--no-overwrite-ignore"}
	if to.Branch == "" {
		args = append(args, "--detach")
	} else {
		args = append(args, "-B", to.Branch)
	}
	// An interrupted checkout would leave files of both commits.
	if _, err := w.git(context.WithoutCancel(ctx), append(args, to.Commit, "--")...); err != nil {
		return err
	}
	if w.checkClean(context.WithoutCancel(ctx)) != nil {
		return fmt.Errorf("some files differ from %s after the checkout; see git status", to)
	}
	return nil
}
