package servecmd

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"volant/controller/cli"
	"volant/controller/engine/run"
	"volant/controller/server/setup/importer"
	"volant/controller/server/setup/settings"
	"volant/internal/plural"
)

// convertJobs makes a volant.yml of a backup of Semaphore or an export of AWX. Without a folder it is
// printed. Anything without a counterpart is reported on standard error.
func convertJobs(_ context.Context, j *cli.Session, _ string, opt *serveOptions) error {
	name := opt.Files[0]
	text, err := readConverted(j, name)
	if err != nil {
		return fmt.Errorf("reading the export: %w", err)
	}
	if name == standardStream {
		name = "standard input"
	}
	r, err := importer.Convert(text, time.Now(), opt.Public...)
	if err != nil {
		return &cli.Exit{Code: run.CodeOptions, Err: fmt.Errorf("%s cannot be converted: %w", name, err)}
	}
	for _, n := range r.Notes {
		_, _ = fmt.Fprintln(j.Stderr, n)
	}
	if len(r.Projects) == 0 {
		return &cli.Exit{Code: run.CodeOptions, Err: fmt.Errorf("%s contains no job that runs a playbook", name)}
	}
	if len(opt.Files) == 1 {
		return printConverted(j, r)
	}
	return writeConverted(j, r, j.Absolute(opt.Files[1]))
}

func readConverted(j *cli.Session, name string) ([]byte, error) {
	in := io.Reader(j.Stdin)
	if name != standardStream {
		f, err := os.Open(j.Absolute(name))
		if err != nil {
			return nil, err
		}
		defer f.Close() //nolint:errcheck // only read
		in = f
	}
	return io.ReadAll(io.LimitReader(in, importer.MaxSize+1))
}

// printConverted prints each volant.yml, with the settings of the server as a comment.
func printConverted(j *cli.Session, r *importer.Result) error {
	var b bytes.Buffer
	for text := range bytes.Lines(r.Server) {
		if text[0] != '#' {
			b.WriteString("# ")
		}
		b.Write(text)
	}
	files := 0
	for i, p := range r.Projects {
		if len(r.Projects) > 1 {
			if i > 0 {
				b.WriteString("---\n")
			}
			fmt.Fprintf(&b, "# Project %s\n", p.Name)
		}
		b.Write(p.Files[0].Text)
		files += len(p.Files) - 1
	}
	if len(r.Projects) > 1 || files > 0 {
		_, _ = fmt.Fprintf(j.Stderr, "The export has %s and %s. Specify an output directory to write each to its own file.\n",
			plural.Count(len(r.Projects), "project"), plural.Count(files, "inventory file"))
	}
	if len(r.Passwords) > 0 {
		_, _ = fmt.Fprintln(j.Stderr, "The password of the encrypted values is not printed. Specify an output directory to get files that can be used.")
	}
	_, err := j.Stdout.Write(b.Bytes())
	return err
}

// writeConverted writes all files into a folder, or none if one of them is there.
func writeConverted(j *cli.Session, r *importer.Result, dir string) error {
	type file struct {
		path string
		text []byte
		mode fs.FileMode
	}
	var files []file
	if len(r.Passwords) > 0 { // first, so that git never sees a password
		files = append(files, file{filepath.Join(dir, importer.PasswordFolder, ".gitignore"), []byte("*\n"), 0o644})
	}
	for _, f := range r.Passwords {
		files = append(files, file{filepath.Join(dir, f.Path), f.Text, 0o600})
	}
	for _, p := range r.Projects {
		home := dir
		if len(r.Projects) > 1 {
			home = filepath.Join(dir, p.Name)
		}
		for _, f := range p.Files {
			files = append(files, file{filepath.Join(home, f.Path), f.Text, 0o644})
		}
	}
	if len(r.Server) > 0 {
		files = append(files, file{filepath.Join(dir, settings.Name), r.Server, 0o644})
	}
	for _, f := range files {
		if _, err := os.Lstat(f.path); !errors.Is(err, fs.ErrNotExist) {
			if err == nil {
				err = errors.New("the file already exists; nothing was written")
			}
			return cli.UsageError("%s: %w", f.path, err)
		}
	}
	for _, f := range files {
		if err := writeNew(f.path, f.text, f.mode); err != nil {
			return err
		}
		if _, err := fmt.Fprintln(j.Stdout, f.path); err != nil {
			return err
		}
	}
	return nil
}

// writeNew writes a file that is not there yet.
func writeNew(path string, text []byte, mode fs.FileMode) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
	if err != nil {
		return err
	}
	_, err = f.Write(text)
	return errors.Join(err, f.Close())
}
