package lock

import (
	"cmp"
	"context"
	"crypto/sha1" //nolint:gosec // git names files by it
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"hash"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
)

// ansible-galaxy does not record the commit that it installs. This file finds it from the files.

// isIncidental reports whether a file or directory of a role or collection has no effect on runs,
// and depends on how it was installed. The package ansible, for example, leaves out tests.
func isIncidental(kind, name string) bool {
	switch {
	case path.Base(name) == "__pycache__", path.Base(name) == ".git":
		return true
	case kind == kindRole:
		return name == installInfo
	}
	hidden := name != "." && strings.HasPrefix(path.Base(name), ".") && !strings.Contains(name, "/")
	return hidden || slices.Contains([]string{"MANIFEST.json", "FILES.json", "galaxy.yml", Name, "tests", "docs"}, name)
}

// blobs returns git's hash of each file and link of a role or collection, by name.
func blobs(kind, dir string, newHash func() hash.Hash) (map[string]string, error) {
	found := map[string]string{}
	err := fs.WalkDir(os.DirFS(dir), ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && isIncidental(kind, name):
			return fs.SkipDir
		case isIncidental(kind, name):
		case entry.Type().IsRegular(), entry.Type() == fs.ModeSymlink:
			found[name], err = blob(filepath.Join(dir, name), entry, newHash())
		}
		return err
	})
	return found, err
}

func blob(file string, entry fs.DirEntry, digest hash.Hash) (string, error) {
	if entry.Type() == fs.ModeSymlink {
		target, err := os.Readlink(file)
		fmt.Fprintf(digest, "blob %d\x00%s", len(target), target)
		return hex.EncodeToString(digest.Sum(nil)), err
	}
	info, err := entry.Info()
	if err != nil {
		return "", err
	}
	f, err := os.Open(file)
	if err != nil {
		return "", err
	}
	defer f.Close() //nolint:errcheck // only read
	fmt.Fprintf(digest, "blob %d\x00", info.Size())
	_, err = io.Copy(digest, f)
	return hex.EncodeToString(digest.Sum(nil)), err
}

// history is a bare clone of a git source, whose entry has the newest commit of its ref.
type history struct {
	*tools
	source Entry
	dir    string
}

// cloneBranch returns the history of a source that follows a branch. It is nil if the requirement
// allows only one commit.
func (t *tools) cloneBranch(ctx context.Context, source Entry) (*history, error) {
	if commitForm.MatchString(source.Ref) {
		return nil, nil
	}
	dir, err := t.clone(ctx, source)
	if err != nil {
		return nil, err
	}
	h := &history{tools: t, source: source, dir: dir}
	ref := cmp.Or(strings.TrimPrefix(source.Ref, "origin/"), "HEAD")
	if ref != "HEAD" && (h.commitOf(ctx, "refs/heads/"+ref) == "" || h.commitOf(ctx, "refs/tags/"+ref) != "") {
		return nil, ctx.Err()
	}
	return h, nil
}

func (h *history) git(ctx context.Context, args ...string) (string, error) {
	return h.run(ctx, []string{"GIT_LITERAL_PATHSPECS=1"}, "git", append([]string{"--git-dir", h.dir}, args...)...)
}

// commitOf returns the commit of a ref, or "" if there is none.
func (h *history) commitOf(ctx context.Context, ref string) string {
	out, _ := h.git(ctx, "rev-parse", "--verify", "--end-of-options", ref+"^{commit}")
	return strings.TrimSpace(out)
}

// commitsWith returns the commits that installed copies may come from, newest first. copies maps
// directories of the repository to those where they are installed.
func (h *history) commitsWith(ctx context.Context, kind string, copies map[string]string) ([]string, error) {
	newHash := sha1.New
	if len(h.source.Commit) == 2*sha256.Size {
		newHash = sha256.New
	}
	args := []string{"log", "--reverse", "--first-parent", "-m", "--root", "--raw", "--no-abbrev", "--no-renames", "--no-show-signature", "-z", "--format=%H", h.source.Commit, "--"}
	want := map[string]string{}
	for dir, installed := range copies {
		files, err := blobs(kind, installed, newHash)
		if err != nil {
			return nil, err
		}
		for name, id := range files {
			want[path.Join(dir, name)] = id
		}
		args = append(args, dir)
	}
	log, err := h.git(ctx, args...)
	if err != nil {
		return nil, fmt.Errorf("reading the history of %s: %w", h.source.Source, err)
	}
	return matchingCommits(log, want), nil
}

// matchingCommits returns the commits that have the wanted files and the fewest others, newest
// first. Installing leaves out some files. log is the output of git log --reverse --raw -z.
func matchingCommits(log string, want map[string]string) (best []string) {
	var commit string
	var matching, files, fewest int
	endCommit := func() {
		if commit == "" || len(want) == 0 || matching < len(want) {
			return
		}
		if len(best) == 0 || files < fewest {
			best, fewest = nil, files
		}
		if files == fewest {
			best = append(best, commit)
		}
	}
	fields := strings.Split(log, "\x00")
	for i := 0; i < len(fields); i++ {
		words := strings.Fields(fields[i]) // ":MODE MODE BLOB BLOB STATUS" before a name, or a commit
		if len(words) == 1 {
			endCommit()
			commit = words[0]
		}
		if len(words) != 5 || i+1 == len(fields) {
			continue
		}
		i++
		if want[fields[i]] == words[2] {
			matching--
		}
		if want[fields[i]] == words[3] {
			matching++
		}
		switch words[4] {
		case "A":
			files++
		case "D":
			files--
		}
	}
	endCommit()
	slices.Reverse(best)
	return best
}

// roleCommit returns the commit that a role was installed from, or "". If its files were edited or
// are on another branch, that is the tag that it names, provided that any commit is allowed.
func (h *history) roleCommit(ctx context.Context, have installedCopy) (string, error) {
	commits, err := h.commitsWith(ctx, kindRole, map[string]string{".": have.dir})
	switch {
	case len(commits) > 0:
		return commits[0], nil
	case err == nil && h.source.Ref == "" && have.version != "":
		return h.commitOf(ctx, "refs/tags/"+have.version), nil
	}
	return "", err
}

// collectionIn returns the name and version of the collection in a directory of a commit.
func (h *history) collectionIn(ctx context.Context, commit, dir string) (name, version string) {
	var m manifest
	text, _ := h.git(ctx, "cat-file", "blob", commit+":"+path.Join(dir, "galaxy.yml")) // it may have none
	if top, err := parseYAML(dir, []byte(text)); err != nil || top.Decode(&m.Info) != nil {
		return "", ""
	}
	return m.Info.Namespace + "." + m.Info.Name, m.Info.Version
}

// collectionCommit returns the commit that the collections of a repository were installed from,
// or "". ansible-galaxy takes the collection in the source's directory, or those directly below.
func (h *history) collectionCommit(ctx context.Context, have map[string]installedCopy) (string, error) {
	const maxCommits = 100 // that differ only in files that are not installed
	_, top, _ := strings.Cut(h.source.Source, "#")
	top = path.Clean("./" + top)
	listing, err := h.git(ctx, "ls-tree", "-r", "--name-only", "-z", h.source.Commit, "--", top)
	if err != nil {
		return "", fmt.Errorf("reading the history of %s: %w", h.source.Source, err)
	}
	copies, versions := map[string]string{}, map[string]string{}
	for file := range strings.SplitSeq(listing, "\x00") {
		dir := path.Dir(file)
		if path.Base(file) != "galaxy.yml" || (dir != top && path.Dir(dir) != top) {
			continue
		}
		if name, _ := h.collectionIn(ctx, h.source.Commit, dir); have[name].dir != "" {
			copies[dir], versions[dir] = have[name].dir, have[name].version
		}
	}
	commits, err := h.commitsWith(ctx, kindCollection, copies)
	if len(commits) == 0 {
		return "", err
	}
	for _, commit := range commits[:min(len(commits), maxCommits)] {
		sameVersions := true
		for dir, want := range versions {
			_, version := h.collectionIn(ctx, commit, dir)
			sameVersions = sameVersions && version == want
		}
		if sameVersions {
			return commit, nil
		}
	}
	return commits[0], nil
}
