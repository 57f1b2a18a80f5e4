package union

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"volant/controller/compat"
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
}

// Write fetches everything and writes the archive. It returns the names of the collections'
// files.
func (b *Bundle) Write(ctx context.Context, file string) ([]string, error) {
	dir, err := os.MkdirTemp("", "volant-bundle-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)                                    //nolint:errcheck // below the directory of temporary files
	for _, python := range compat.Named(b.Version).Pythons() { // some dependencies are compiled for one version
		if err := runTool(ctx, b.Out, b.Core.Python, "-m", "pip", "download", "--quiet", "--disable-pip-version-check", "--only-binary=:all:",
			"--python-version", python, "--dest", dir, requirement(b.Version)); err != nil {
			return nil, fmt.Errorf("fetching %s for Python %s: %w", requirement(b.Version), python, err)
		}
		if found := wheelVersions(dir); len(found) > 0 {
			b.Version = found[0]
		}
	}
	if b.Requirements != "" {
		if err := galaxy(ctx, b.Out, b.Core, "download", "--requirements-file", b.Requirements, "--download-path", dir); err != nil {
			return nil, fmt.Errorf("fetching the collections of %s: %w", b.Requirements, err)
		}
	}
	files, err := filepath.Glob(filepath.Join(dir, "*"))
	if err != nil {
		return nil, err
	}
	var packed bytes.Buffer
	if err := b.pack(&packed, files); err != nil {
		return nil, err
	}
	return collections(files), atomicfile.Write(file, packed.Bytes(), atomicfile.Options{Mode: 0o666})
}

// pack writes the program and the files as one directory.
func (b *Bundle) pack(w io.Writer, files []string) error {
	packed := gzip.NewWriter(w)
	archive := tar.NewWriter(packed)
	for _, path := range append([]string{b.Program}, files...) {
		content, err := os.ReadFile(path)
		if err != nil {
			return fmt.Errorf("packing: %w", err)
		}
		name, mode := filepath.Base(path), int64(0o644)
		if path == b.Program {
			name, mode = "volant", 0o755
		}
		header := &tar.Header{Name: b.Name + "/" + name, Mode: mode, Size: int64(len(content)), ModTime: time.Now().Truncate(time.Second), Typeflag: tar.TypeReg}
		if err := archive.WriteHeader(header); err != nil {
			return fmt.Errorf("packing: %w", err)
		}
		if _, err := archive.Write(content); err != nil {
			return fmt.Errorf("packing: %w", err)
		}
	}
	return errors.Join(archive.Close(), packed.Close())
}

// wheelVersions returns the releases of ansible-core that a directory has wheels of, sorted as text.
func wheelVersions(dir string) (versions []string) {
	entries, _ := os.ReadDir(dir) // a directory that cannot be read has none
	for _, e := range entries {
		if rest, ok := strings.CutPrefix(e.Name(), "ansible_core-"); ok && strings.HasSuffix(rest, ".whl") {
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
	files, err := filepath.Glob(filepath.Join(dir, "*"))
	if err != nil {
		return nil, nil, err
	}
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
	s.source = []string{"--no-index", "--find-links", dir}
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

// galaxy runs `ansible-galaxy collection` of an ansible-core, with the user's settings.
// What it says is shown only if it fails: it warns of the place that we choose.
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
