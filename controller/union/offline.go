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

	"volant/internal/atomicfile"
)

// pythons are the versions of Python that ansible-core runs with. Some of what it needs is
// compiled for one of them.
var pythons = []string{"3.11", "3.12", "3.13"}

// Bundle is what an archive is made of.
type Bundle struct {
	Core         *Core     // an ansible-core whose pip and ansible-galaxy fetch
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
	defer os.RemoveAll(dir) //nolint:errcheck // below the directory of temporary files
	for _, version := range pythons {
		if err := runTool(ctx, b.Out, b.Core.Python, "-m", "pip", "download", "--quiet", "--disable-pip-version-check", "--only-binary=:all:",
			"--python-version", version, "--dest", dir, "ansible-core=="+CoreVersion); err != nil {
			return nil, fmt.Errorf("fetching ansible-core %s for Python %s: %w", CoreVersion, version, err)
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

// InstallOffline installs ansible-core from the wheels of a directory into a virtual environment
// of its own, env, and the collections that lie beside them. Nothing is fetched.
func InstallOffline(ctx context.Context, dir, env, python string, out io.Writer) (*Core, []string, error) {
	files, err := filepath.Glob(filepath.Join(dir, "*"))
	if err != nil {
		return nil, nil, err
	}
	if !slices.ContainsFunc(files, func(f string) bool { return strings.HasSuffix(f, ".whl") }) {
		return nil, nil, fmt.Errorf("%s has no wheels: `volant setup --bundle FILE` makes an archive with them, or: pip download ansible-core==%s", dir, CoreVersion)
	}
	core, err := Setup(ctx, env, python, out, "--no-index", "--find-links", dir)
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
	if err := galaxy(ctx, out, core, args...); err != nil {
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
