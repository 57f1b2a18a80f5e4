package union

import (
	"archive/tar"
	"bytes"
	"cmp"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"volant/controller/project/compat"
	"volant/internal/atomicfile"
)

// Bundle is what an archive is made of.
type Bundle struct {
	Core         *Core     // an ansible-core whose pip and ansible-galaxy fetch
	Version      string    // of the ansible-core to pack, as in Setup; Write replaces it with the release
	Program      string    // volant's file
	Requirements string    // file that names collections, "" for none
	Name         string    // of the archive's only directory
	Out          io.Writer // what pip and ansible-galaxy say

	// Packages is the path of a pip requirements file that pins ansible-core and every other package,
	// or "". Its markers are evaluated for each of Pythons. A package without a wheel is built, so
	// the hash of its wheel is not among those of the file; see Built.
	Packages string
	Pythons  []string          // oldest first; nil for all that Version supports
	Trees    map[string]string // more files and directories to pack, by their name below Name

	Fit   Fit      // set by Write
	Built []string // set by Write: the file names of the wheels that it built from source archives
}

// BuiltFile is the file of a bundle that lists Built, if there are any.
const BuiltFile = "BUILT.txt"

// Write fetches everything and writes the archive. It returns the names of the collections'
// files.
func (b *Bundle) Write(ctx context.Context, file string) ([]string, error) {
	work, err := os.MkdirTemp("", "volant-bundle-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(work) //nolint:errcheck // below the directory of temporary files
	dir := filepath.Join(work, "content")
	if err := b.fetchWheels(ctx, dir); err != nil {
		return nil, err
	}
	if err := os.WriteFile(filepath.Join(dir, fitFile), []byte(b.Fit.String()+"\n"), 0o600); err != nil {
		return nil, err
	}
	if len(b.Built) > 0 {
		if err := os.WriteFile(filepath.Join(dir, BuiltFile), []byte(strings.Join(b.Built, "\n")+"\n"), 0o600); err != nil {
			return nil, err
		}
	}
	if b.Requirements != "" {
		if err := galaxy(ctx, b.Out, b.Core, "download", "--requirements-file", b.Requirements, "--download-path", dir); err != nil {
			return nil, fmt.Errorf("fetching the collections of %s: %w", b.Requirements, err)
		}
	}
	files := filesIn(dir)
	return collections(files), atomicfile.Stream(file, 0o666, func(w io.Writer) error { return b.pack(w, files) })
}

// filesIn returns the paths of the entries of a directory. One that cannot be read has none.
func filesIn(dir string) (files []string) {
	entries, _ := os.ReadDir(dir)
	for _, e := range entries {
		files = append(files, filepath.Join(dir, e.Name()))
	}
	return files
}

// pipFor runs pip with the markers of the Python version in its first argument. With
// --python-version alone, pip leaves out the dependencies that only that version has.
const pipFor = WithoutWorkingDirectory + `import platform, runpy
version = (*sys.argv.pop(1).split("."), "0")
platform.python_version, platform.python_version_tuple = lambda: ".".join(version), lambda: version
runpy.run_module("pip", run_name="__main__", alter_sys=True)`

// fetchWheels puts the wheels for every Python into dir, and sets b.Fit.
func (b *Bundle) fetchWheels(ctx context.Context, dir string) error {
	local, err := systemOf(ctx, b.Core.Python)
	if err != nil {
		return err
	}
	download := func(python string, args ...string) error {
		pip := []string{"-c", pipFor, python, "download", "--quiet", "--disable-pip-version-check", "--python-version", python, "--dest", dir}
		return runTool(ctx, b.Out, b.Core.Python, slices.Concat(pip, b.platforms(local), args)...)
	}
	pythons := b.Pythons
	if len(pythons) == 0 {
		pythons = compat.Named(b.Version).Pythons()
	}
	b.Fit, b.Built = Fit{OS: local.OS, Arch: local.Arch, Base: local.Base}, nil
	for _, python := range pythons { // some dependencies are compiled for one version
		args := []string{"--only-binary=:all:", requirement(b.Version)}
		if b.Packages != "" {
			args = []string{"--no-deps", "--requirement", b.Packages}
		}
		if err := download(python, args...); err != nil {
			return fmt.Errorf("fetching %s for Python %s: %w", args[len(args)-1], python, err)
		}
		if found := wheelVersions(dir); len(found) > 0 {
			b.Version = found[0]
		}
		fits, err := b.buildSources(ctx, dir, python == local.Pythons[0])
		if err != nil {
			return err
		}
		if fits {
			b.Fit.Pythons = append(b.Fit.Pythons, python)
		}
	}
	if len(b.Fit.Pythons) == 0 {
		return fmt.Errorf("a package must be compiled, so create the bundle with Python %s, not %s", strings.Join(pythons, " or "), local.Pythons[0])
	}
	if download(pythons[0], "--only-binary=:all:", "pip") != nil && ctx.Err() == nil {
		_, _ = fmt.Fprintln(b.Out, "[WARNING]: pip itself could not be fetched, so installing this bundle needs python3-venv on Debian and Ubuntu.")
	}
	b.Fit.Release = oldestRelease(filesIn(dir), local.Release)
	return ctx.Err()
}

// platforms returns the options that make pip prefer the wheels for the oldest glibc. Versions that
// are not pinned are chosen to fit RHEL 8.
func (b *Bundle) platforms(local Fit) (options []string) {
	if local.Base != "glibc" {
		return nil
	}
	newest := 28
	if b.Packages != "" {
		newest = max(newest, local.Release[1])
	}
	options = []string{"--platform=manylinux2014_" + local.Arch} // and the older names
	for minor := 5; minor <= newest; minor++ {
		options = append(options, fmt.Sprintf("--platform=manylinux_2_%d_%s", minor, local.Arch))
	}
	return append(options, "--platform=linux_"+local.Arch)
}

// buildSources replaces the source archives in dir with wheels. It reports whether those fit the
// Python that they were fetched for, which is the one that builds them if native is true.
func (b *Bundle) buildSources(ctx context.Context, dir string, native bool) (fits bool, err error) {
	fits = true
	for _, source := range filesIn(dir) {
		if strings.HasSuffix(source, ".whl") {
			continue
		}
		built := filepath.Join(filepath.Dir(dir), "built", filepath.Base(source))
		if len(filesIn(built)) == 0 {
			if err := runTool(ctx, b.Out, b.Core.Python, "-m", "pip", "wheel", "--quiet", "--disable-pip-version-check", "--no-deps", "--wheel-dir", built, source); err != nil {
				return false, fmt.Errorf("building %s: %w", filepath.Base(source), err)
			}
		}
		for _, wheel := range filesIn(built) {
			name := filepath.Base(wheel)
			if !native && !strings.HasSuffix(name, "-any.whl") {
				fits = false
			} else if !slices.Contains(b.Built, name) {
				b.Built = append(b.Built, name)
				err = os.Link(wheel, filepath.Join(dir, name))
			}
		}
		if err := errors.Join(err, os.Remove(source)); err != nil {
			return false, err
		}
	}
	return fits, nil
}

// pack writes the program, the files and the trees as one directory.
func (b *Bundle) pack(w io.Writer, files []string) error {
	packed := gzip.NewWriter(w)
	archive := tar.NewWriter(packed)
	err := packTree(archive, b.Name+"/volant", b.Program, 0o755)
	for _, file := range files {
		if err == nil {
			err = packTree(archive, b.Name+"/"+filepath.Base(file), file, 0o644)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(b.Trees)) {
		if err == nil {
			err = packTree(archive, b.Name+"/"+name, b.Trees[name], 0)
		}
	}
	if err != nil {
		return fmt.Errorf("packing: %w", err)
	}
	return errors.Join(archive.Close(), packed.Close())
}

// packTree adds a file or directory under a name, without owners. A mode of 0 keeps the modes.
func packTree(archive *tar.Writer, name, root string, mode int64) error {
	root, err := filepath.EvalSymlinks(root)
	if err != nil {
		return err
	}
	return filepath.Walk(root, func(path string, info fs.FileInfo, err error) error {
		if err != nil {
			return err
		}
		link, _ := os.Readlink(path) // "" for other files
		header, err := tar.FileInfoHeader(info, link)
		if err != nil {
			return err
		}
		below, _ := filepath.Rel(root, path) // path begins with root
		header.Name, header.Mode, header.ModTime = filepath.Join(name, below), cmp.Or(mode, header.Mode), header.ModTime.Truncate(time.Second)
		header.Uid, header.Gid, header.Uname, header.Gname = 0, 0, "", ""
		if err := archive.WriteHeader(header); err != nil || !info.Mode().IsRegular() {
			return err
		}
		f, err := os.Open(path)
		if err != nil {
			return err
		}
		_, err = io.Copy(archive, f)
		return errors.Join(err, f.Close())
	})
}

// wheelVersions returns the releases of ansible-core that a directory has wheels of, sorted as text.
func wheelVersions(dir string) (versions []string) {
	for _, file := range filesIn(dir) {
		if rest, ok := strings.CutPrefix(filepath.Base(file), "ansible_core-"); ok && strings.HasSuffix(rest, ".whl") {
			version, _, _ := strings.Cut(rest, "-")
			versions = append(versions, version)
		}
	}
	return versions
}

// InstallOffline installs ansible-core from the wheels of a directory, and the collections that
// lie beside them. Nothing is fetched. Without a Version, it installs the default series if the
// directory has it, or else the series that the directory has.
func (s *Setup) InstallOffline(ctx context.Context, dir string) (*Core, []string, error) {
	files := filesIn(dir)
	versions, series := wheelVersions(dir), compat.Named(s.Version).String()
	switch {
	case slices.ContainsFunc(versions, func(v string) bool { return strings.HasPrefix(v, series+".") }):
	case len(versions) == 0:
		return nil, nil, fmt.Errorf("%s contains no ansible-core wheels: create an archive with `volant setup --bundle FILE`, or run: pip download '%s'", dir, requirement(s.Version))
	case s.Version != "":
		return nil, nil, fmt.Errorf("%s has ansible-core %s, not %s", dir, strings.Join(versions, " and "), s.Version)
	default:
		s.Version = versions[len(versions)-1]
	}
	s.wheels = dir
	core, err := s.Install(ctx)
	if err != nil {
		return nil, nil, err
	}
	found := collections(files)
	if len(found) == 0 {
		return core, nil, nil
	}
	args := []string{"install", "--offline", "--force", "--collections-path", filepath.Dir(core.Path)}
	for _, f := range files {
		if slices.Contains(found, filepath.Base(f)) {
			args = append(args, f)
		}
	}
	if err := galaxy(ctx, s.Out, core, args...); err != nil {
		return nil, nil, fmt.Errorf("installing collections: %w", err)
	}
	return core, found, nil
}

// collections are the names of those files that hold collections.
func collections(files []string) []string {
	var found []string
	for _, f := range files {
		if strings.HasSuffix(f, ".tar.gz") {
			found = append(found, filepath.Base(f))
		}
	}
	return found
}

// galaxy runs `ansible-galaxy collection` of an ansible-core, with the user's settings. Its output is
// shown only if it fails, since it warns about the directory that Volant chooses.
func galaxy(ctx context.Context, out io.Writer, core *Core, args ...string) error {
	var said bytes.Buffer
	command, _ := core.Command("ansible-galaxy", append([]string{"collection"}, args...)...)
	err := runTool(ctx, &said, command[0], command[1:]...)
	if err != nil {
		_, _ = out.Write(said.Bytes())
	}
	return err
}

func runTool(ctx context.Context, out io.Writer, name string, args ...string) error {
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Stdout, cmd.Stderr = out, out
	return cmd.Run()
}
