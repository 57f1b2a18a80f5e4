package vaultcmd

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/big"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"volant/controller/cli"
	"volant/controller/project/compat"
	"volant/controller/project/lang/vault"
	"volant/controller/project/usererr"
	"volant/internal/atomicfile"
	"volant/internal/py/value"
)

// path returns a file's real path, or "-" unchanged.
func (r *vaultRun) path(name string) string {
	if name == "-" {
		return name
	}
	if !filepath.IsAbs(name) {
		name = filepath.Join(r.p.Dir, name)
	}
	if real, err := filepath.EvalSymlinks(name); err == nil {
		return real
	}
	return filepath.Clean(name)
}

// maxVaultFile bounds what is read whole into memory.
const maxVaultFile = 1 << 30

// readWith passes a file and its expected size to use; shown is its name in messages.
func (r *vaultRun) readWith(name, shown string, use func(from io.Reader, size int64) error) error {
	tooLarge := cli.PlainError("Unable to read source file (%s): it is larger than %d bytes", shown, maxVaultFile)
	path, size := r.path(name), int64(0)
	from := &io.LimitedReader{R: r.p.Passwords().Lines, N: maxVaultFile + 1}
	if name != "-" {
		f, err := os.Open(path)
		if err != nil {
			return cli.PlainError("Unable to read source file (%s): %s", shown, value.OSError(err, path))
		}
		defer f.Close() //nolint:errcheck // only read
		if st, err := f.Stat(); err == nil {
			size = st.Size()
		}
		from.R = f
	}
	if size > maxVaultFile {
		return tooLarge
	}
	if err := use(from, size); err != nil {
		return cli.PlainError("Unable to read source file (%s): %s", shown, value.OSError(err, path))
	}
	if from.N == 0 {
		return tooLarge
	}
	return nil
}

// read returns a file's bytes; shown is its name in messages.
func (r *vaultRun) read(name, shown string) (data []byte, err error) {
	err = r.readWith(name, shown, func(from io.Reader, size int64) (err error) {
		if size == 0 { // such as a pipe
			data, err = io.ReadAll(from)
			return err
		}
		b := bytes.NewBuffer(make([]byte, 0, size+bytes.MinRead))
		_, err = b.ReadFrom(from)
		data = b.Bytes()
		return err
	})
	return data, err
}

// readEnvelope is read for an encrypted file.
func (r *vaultRun) readEnvelope(name, shown string) (env *vault.Envelope, err error) {
	err = r.readWith(name, shown, func(from io.Reader, size int64) (err error) {
		env, err = vault.ReadEnvelope(from, size)
		return err
	})
	return env, err
}

// write writes data to a file that only its owner may read. shred destroys the previous content.
func (r *vaultRun) write(data atomicfile.Content, path string, shred bool) error {
	return r.put(data, path, atomicfile.Options{Mode: 0o600, Anew: true, Shred: shred, Sync: true})
}

func (r *vaultRun) put(data atomicfile.Content, path string, opt atomicfile.Options) error {
	standard := r.p.Stdout
	if path != "-" {
		standard = r.p.Standard(path)
	}
	if standard != nil {
		_, err := data.WriteTo(standard)
		return err
	}
	if !atomicfile.Special(path) {
		if dir := filepath.Dir(r.path(path)); unix.Access(dir, unix.W_OK) != nil {
			return cli.PlainError("Destination '%s' not writable", dir)
		}
	}
	err := atomicfile.WriteContent(path, data, opt)
	var failed *fs.PathError
	switch {
	case err == nil:
		return nil
	case errors.Is(err, syscall.EISDIR):
		return cli.PlainError("Vault file got recreated while we were operating on it.")
	case errors.As(err, &failed) && failed.Op == "open":
		return usererr.New(usererr.Generic, value.Pos{}, "Problem creating temporary vault file.").Because(errors.New(value.OSError(err, path)))
	}
	return cli.PlainError("Unable to write to temporary vault file: %s", value.OSError(err, path))
}

// withEditor lets the operator edit text and returns the result.
func (r *vaultRun) withEditor(ctx context.Context, name string, text []byte) (edited []byte, err error) {
	base := r.c.String("DEFAULT_LOCAL_TMP")
	if err := os.MkdirAll(base, 0o700); err != nil {
		return nil, fmt.Errorf("creating a temporary directory for editing: %w", err)
	}
	dir, err := os.MkdirTemp(base, fmt.Sprintf("ansible-local-%d", os.Getpid()))
	if err != nil {
		return nil, fmt.Errorf("creating a temporary directory for editing: %w", err)
	}
	defer os.RemoveAll(dir) //nolint:errcheck // the file in it is shredded first
	n, err := rand.Int(rand.Reader, big.NewInt(1<<40))
	if err != nil {
		return nil, fmt.Errorf("naming the file to edit: %w", err)
	}
	path := filepath.Join(dir, fmt.Sprintf("tmp%x%s", n, filepath.Ext(name)))
	if err := os.WriteFile(path, text, 0o600); err != nil {
		return nil, fmt.Errorf("writing the file to edit: %w", err)
	}
	defer func() {
		if f, err := os.OpenFile(path, os.O_WRONLY, 0); err == nil {
			atomicfile.Shred(f)
			_ = f.Close()
		}
	}()
	words := append(strings.Fields(r.c.String("EDITOR")), path)
	cmd := exec.CommandContext(ctx, words[0], words[1:]...) //nolint:gosec // the operator's own editor
	cmd.Stdin, cmd.Stdout, cmd.Stderr = r.p.Stdin, r.p.Direct(), r.p.DirectError()
	var status *exec.ExitError
	switch err := cmd.Run(); {
	case errors.As(err, &status):
		if r.c.Behavior.Has(compat.VaultChecksEditor) {
			return nil, cli.PlainError("Unable to execute the command \"%s\": Command '%s' returned non-zero exit status %d.",
				strings.Join(words, " "), value.Repr(value.Strings(words...)), status.ExitCode())
		}
	case err != nil:
		return nil, cli.PlainError("Unable to execute the command \"%s\": %s", strings.Join(words, " "), value.OSError(err, words[0]))
	}
	return os.ReadFile(path)
}

// replace puts data into a file that keeps its mode and owner.
func (r *vaultRun) replace(data atomicfile.Content, path string) error {
	st, err := os.Stat(path)
	if err != nil || !st.Mode().IsRegular() {
		return r.write(data, path, false)
	}
	if err := r.put(data, path, atomicfile.Options{Mode: st.Mode().Perm(), Anew: true, Sync: true}); err != nil {
		return err
	}
	if s, ok := st.Sys().(*syscall.Stat_t); ok {
		_ = os.Chown(path, int(s.Uid), int(s.Gid)) // only root may give files away
	}
	return nil
}
