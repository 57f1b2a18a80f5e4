package projects

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"volant/controller/server/model"
	"volant/internal/lazyregexp"
	"volant/internal/lfs"
)

// git checks out the stored form of a file, without an error, if it lacks the filter that the
// repository names for it. That form is a pointer for Git LFS, and ciphertext for git-crypt.

// exactCheckout overrides the settings by which a machine's git would alter the files of a commit.
var exactCheckout = []string{"core.autocrlf=false", "core.eol=lf", "core.symlinks=true", "core.attributesFile=/dev/null"}

func hasGitLFS() bool {
	_, err := exec.LookPath("git-lfs")
	return err == nil
}

// lfsConfig returns the settings with which git fetches every file of Git LFS, also without
// `git lfs install`. Without git-lfs, they leave pointers for verifyCheckout to report.
func lfsConfig() []string {
	if !hasGitLFS() {
		return []string{"filter.lfs.process=", "filter.lfs.smudge=", "filter.lfs.clean=", "filter.lfs.required=false"}
	}
	return []string{"filter.lfs.process=git-lfs filter-process", "filter.lfs.required=true", "lfs.fetchinclude=", "lfs.fetchexclude="}
}

// lfsEnviron is lfsConfig for the git that ansible-galaxy starts. It needs git 2.31.
func lfsEnviron() []string {
	config := lfsConfig()
	env := []string{fmt.Sprintf("GIT_CONFIG_COUNT=%d", len(config))}
	for i, setting := range config {
		key, value, _ := strings.Cut(setting, "=")
		env = append(env, fmt.Sprintf("GIT_CONFIG_KEY_%d=%s", i, key), fmt.Sprintf("GIT_CONFIG_VALUE_%d=%s", i, value))
	}
	return env
}

var filterKey = lazyregexp.New(`^filter\.([\w-]+)\.(smudge|process)$`)

// otherFilters returns the filters besides Git LFS that the project's user has configured.
func (w *workspace) otherFilters(ctx context.Context) (names []string, _ error) {
	keys, err := w.git(ctx, "-C", mirror, "config", "--list", "--name-only")
	for key := range strings.SplitSeq(keys, "\n") {
		if m := filterKey.FindStringSubmatch(key); m != nil && m[1] != "lfs" && !slices.Contains(names, m[1]) {
			names = append(names, m[1])
		}
	}
	return names, err
}

// requireFilters returns the options that make a checkout fail if one of the filters does.
func requireFilters(names []string) (options []string) {
	for _, name := range names {
		options = append(options, "-c", "filter."+name+".required=true")
	}
	return options
}

// repositories returns a checkout and its submodules, relative to it.
func (w *workspace) repositories(ctx context.Context, root string) ([]string, error) {
	if !w.user.Exists(filepath.Join(root, ".gitmodules")) {
		return []string{"."}, nil
	}
	out, err := w.git(ctx, "-C", root, "submodule", "--quiet", "foreach", "--recursive", `printf '%s\0' "$displaypath"`)
	return append([]string{"."}, splitNames(out)...), err
}

// verifyCheckout returns an error that names a file whose filter has not run. It is an *lfs.Error
// for a pointer. filters are the result of otherFilters.
func (w *workspace) verifyCheckout(ctx context.Context, root string, filters []string) error {
	dirs, err := w.repositories(ctx, root)
	if err != nil {
		return err
	}
	for _, dir := range dirs {
		if err := w.refuseUnknownFilter(ctx, root, dir, filters); err != nil {
			return err
		}
		if err := w.refusePointers(ctx, root, dir); err != nil {
			return err
		}
	}
	return nil
}

func (w *workspace) refuseUnknownFilter(ctx context.Context, root, dir string, filters []string) error {
	repository := filepath.Join(root, dir)
	args := []string{"-C", repository, "ls-files", "-z", "--", ".", ":(exclude,attr:!filter)", ":(exclude,attr:-filter)", ":(exclude,attr:filter)"}
	for _, name := range append([]string{"lfs"}, filters...) {
		args = append(args, ":(exclude,attr:filter="+name+")")
	}
	out, err := w.git(ctx, args...)
	files := splitNames(out)
	if len(files) == 0 || err != nil {
		return err
	}
	out, err = w.git(ctx, "-C", repository, "check-attr", "filter", "--", files[0]) // FILE: filter: NAME
	if err != nil {
		return err
	}
	name := out[strings.LastIndexByte(out, ' ')+1:]
	return fmt.Errorf("%s needs the git filter %s; set filter.%[2]s.smudge in the .gitconfig of the project's user, to cat if the file is stored as it is used",
		filepath.Join(dir, files[0]), name)
}

// refusePointers first fetches the files that a checkout lacks because it is older than the
// installation of git-lfs.
func (w *workspace) refusePointers(ctx context.Context, root, dir string) error {
	repository := filepath.Join(root, dir)
	out, err := w.git(ctx, "-C", repository, "ls-files", "-z", "--", ":(attr:filter=lfs)")
	if err != nil {
		return err
	}
	files := splitNames(out)
	pointer, err := w.firstPointer(repository, files)
	if pointer != "" && hasGitLFS() {
		if _, err := w.git(ctx, "-C", repository, "lfs", "pull"); err != nil {
			return fmt.Errorf("fetching %s from Git LFS: %w", filepath.Join(dir, pointer), err)
		}
		pointer, err = w.firstPointer(repository, files)
	}
	if pointer != "" {
		return &lfs.Error{Path: filepath.Join(dir, pointer)}
	}
	return err
}

func (w *workspace) firstPointer(dir string, files []string) (pointer string, _ error) {
	err := w.user.Do(func() error {
		if i := slices.IndexFunc(files, func(name string) bool { return lfs.IsPointer(filepath.Join(dir, name)) }); i >= 0 {
			pointer = files[i]
		}
		return nil
	})
	return pointer, err
}

// CheckFiles returns an error for the user if a project has the stored form of a file in place of
// its content. That can be so in a directory, and in a checkout that an earlier release has made.
func (m *Manager) CheckFiles(p *Project) error {
	s := m.state(p.Name)
	result, known := s.locks.verified.Load(p.root)
	err, _ := result.(error)
	if !known && p.Path != "" {
		err = s.user.Do(func() error { return lfs.Find(p.Path, s.outputs(p)...) })
	}
	if err != nil {
		return model.Errorf("The project cannot run: %s.", printable(err.Error()))
	}
	return nil
}

func splitNames(out string) []string {
	return strings.FieldsFunc(out, func(r rune) bool { return r == 0 })
}
