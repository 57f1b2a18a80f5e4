package lock

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"volant/controller/project/union"
)

// WriteBundle writes an archive from which the lock's environment can be built offline. It
// completes b, which has the program and the archive's name.
func (f *File) WriteBundle(ctx context.Context, b *union.Bundle, file string, opt Options) error {
	t, err := f.tools(opt)
	if err != nil {
		return err
	}
	defer t.close()
	root := filepath.Join(t.temp, "environment")
	if err := f.populate(ctx, t, root); err != nil {
		return err
	}
	lines := slices.Clone(t.project.python.Options)
	for _, e := range f.Packages {
		if e.Type == typeGit {
			if e, err = t.wheel(ctx, e); err != nil {
				return err
			}
		}
		lines = append(lines, t.pipLine(e))
	}
	if b.Packages, err = t.tempFile(".txt", []byte(strings.Join(lines, "\n"))); err != nil {
		return err
	}
	b.Core, b.Version, b.Pythons = &union.Core{Python: filepath.Join(root, "bin", "python3")}, f.Core, f.Python
	b.Trees = map[string]string{Name: f.Path}
	for _, s := range f.Sections()[:2] {
		for _, e := range s.Entries { // not what ansible-galaxy writes beside them, which has the addresses of servers
			b.Trees[installPath("", s.Kind, e.Name)] = installPath(root, s.Kind, e.Name)
		}
	}
	const exposePip = "import site; open(site.getsitepackages()[0] + '/pip.pth', 'w').write(sys.argv[1])"
	if _, err := t.python(ctx, exposePip, t.pipPath); err != nil {
		return err
	}
	t.report("Downloading the packages for Python %s", strings.Join(f.Python, ", "))
	_, err = b.Write(ctx, file)
	return err
}

// wheel builds a package from git, and returns the entry of the file.
func (t *tools) wheel(ctx context.Context, e Entry) (Entry, error) {
	dir, marker := filepath.Join(t.temp, "wheel-"+e.Name), e.Marker
	e.Marker = ""
	file, err := t.tempFile(".txt", []byte(strings.Join(append(slices.Clone(t.project.python.Options), t.pipLine(e)), "\n")))
	if err != nil {
		return e, err
	}
	err = t.pip(ctx, "wheel", "--quiet", "--no-deps", "--wheel-dir", dir, "--requirement", file)
	built, readErr := os.ReadDir(dir)
	if err != nil || len(built) != 1 {
		return e, fmt.Errorf("building %s: %w", e.Name, errors.Join(err, readErr))
	}
	path := filepath.Join(dir, built[0].Name())
	hash, err := fileHash(path)
	return Entry{Name: e.Name, Type: typePath, Source: path, Marker: marker, Hashes: []string{hash}}, err
}

// bundled returns the packages as the bundle in dir has them. A wheel that was built from a
// verified source archive has no hash in the lock.
func bundled(dir string, packages []Entry) []Entry {
	packages = slices.Clone(packages)
	text, _ := os.ReadFile(filepath.Join(dir, union.BuiltFile)) // there may be none
	for wheel := range strings.FieldsSeq(string(text)) {
		name, _, _ := strings.Cut(wheel, "-")
		for i := range packages {
			if packages[i].Name == normalize(name) {
				packages[i].Hashes = nil
			}
		}
	}
	return packages
}
