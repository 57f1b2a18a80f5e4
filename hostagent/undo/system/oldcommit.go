package system

import (
	"context"
	"strconv"
	"strings"

	"volant/hostagent/undo/resource"
)

// openWithOldCommit returns a working copy and the commit of its old state.
func openWithOldCommit(dir string, old resource.State) (*workingCopy, string, error) {
	head, err := decode[checkoutState](old.Data)
	if err != nil {
		return nil, "", err
	}
	w, err := openWorkingCopy(resource.Restoration{Name: dir})
	return w, head.Commit, err
}

// CheckoutChangedFiles returns the relative paths that were added to a working copy or modified
// since an old state. If git cannot tell, restoring that state reports the error.
func CheckoutChangedFiles(ctx context.Context, dir string, old resource.State) []string {
	w, commit, err := openWithOldCommit(dir, old)
	if err != nil {
		return nil
	}
	out, _ := w.git(ctx, "diff-tree", "-r", "-z", "--name-only", "--no-renames", "--diff-filter=AM", commit, "HEAD", "--")
	return strings.FieldsFunc(out, func(r rune) bool { return r == 0 })
}

// CheckoutLostName reports whether a file of a working copy had a name on more lines in an old
// state than it has now. If git cannot tell, restoring that state reports the error.
func CheckoutLostName(ctx context.Context, dir string, old resource.State, name string) bool {
	w, commit, err := openWithOldCommit(dir, old)
	if err != nil {
		return false
	}

	now := w.countLines(ctx, "HEAD", name)
	for file, count := range w.countLines(ctx, commit, name) {
		if count > now[file] {
			return true
		}
	}
	return false
}

// countLines returns the number of lines with a word in each file of a commit, except those that
// alter a table.
func (w *workingCopy) countLines(ctx context.Context, commit, word string) map[string]int {
	// git fails if it finds nothing.
	out, _ := w.git(ctx, "grep", "--count", "--null", "--no-color", "-I", "--word-regexp", "--fixed-strings", "-e", word,
		"--and", "--not", "-e", "ALTER TABLE", "--and", "--not", "-e", "alter table", commit, "--")
	counts := map[string]int{}
	for line := range strings.Lines(out) {
		file, count, _ := strings.Cut(strings.TrimPrefix(line, commit+":"), "\x00")
		counts[file], _ = strconv.Atoi(strings.TrimSpace(count)) // a truncated line counts as none
	}
	return counts
}
