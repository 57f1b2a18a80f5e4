package native

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"unicode/utf8"

	"volant/hostagent/undo/resource"
	"volant/internal/py/value"
)

// maxEdited bounds the files that are edited in memory here.
const maxEdited = 64 << 20

// ReadEdited reads a file that is edited in memory.
func (c *Call) ReadEdited(path string) ([]byte, error) {
	if err := c.OnlyPlain(path); err != nil {
		return nil, err
	}
	f, err := os.Open(c.AbsPath(path))
	if err != nil {
		return nil, err
	}
	defer f.Close() //nolint:errcheck // only read
	large := HandBack("the file has more than %d bytes", maxEdited)
	if st, err := f.Stat(); err == nil && st.Size() > maxEdited {
		return nil, large // without holding any of it
	}
	b, err := io.ReadAll(io.LimitReader(f, maxEdited+1))
	if err == nil && len(b) > maxEdited {
		return nil, large
	}
	return b, err
}

// ReadPlain is ReadEdited of a file that has to be text of plain lines.
func (c *Call) ReadPlain(path string) (string, error) {
	b, err := c.ReadEdited(path)
	if err == nil && (!utf8.Valid(b) || bytes.IndexByte(b, '\r') >= 0) {
		return "", HandBack("%s is not plain text", path)
	}
	return string(b), err
}

// Edited is a file's new content, with the options for installing it.
type Edited struct {
	Content  []byte
	Path     string // as the task has it; what it links to is replaced
	Validate *string
	Format   func(string) string // of validate
	Unsafe   bool
}

// Install replaces the file with the content, after `validate` has accepted it.
func (c *Call) Install(ctx context.Context, e *Edited) error {
	if err := c.Act(resource.Scratch()); err != nil {
		return err
	}
	return c.Put(&Placement{
		Content: e.Content, Dest: Realpath(c.AbsPath(e.Path)), unsafe: e.Unsafe,
		Temp: func() (*os.File, error) {
			dir := c.StagingDir()
			f, err := os.CreateTemp(dir, "tmp")
			if err != nil {
				return nil, Raise(AsOSError(err, dir, false).Error())
			}
			return f, nil
		},
		Failed: func(err error, _ string) error { return Raise(AsOSError(err, "", false).Error()) },
		check: func(tmp string) error {
			v := e.Validate
			if v == nil || *v == "" {
				return nil
			}
			if e.Format == nil {
				return Fail("validate must contain %s: " + *v)
			}
			got, err := c.RunValidator(ctx, e.Format(tmp))
			if err != nil {
				return err
			}
			if got.RC != 0 {
				return Fail(fmt.Sprintf("failed to validate: rc:%d error:%s", got.RC, got.Stderr))
			}
			return nil
		},
	})
}

// Placement is content that replaces a file through a temporary file, which is always cleaned up.
type Placement struct {
	Content []byte
	Dest    string
	unsafe  bool
	Temp    func() (*os.File, error)          // the temporary file, or the module's error
	Failed  func(err error, tmp string) error // the module's error when the temporary file cannot be written
	check   func(tmp string) error            // of what is written; may be nil
}

// Put writes the content to a temporary file, checks it, and moves it to its destination.
func (c *Call) Put(r *Placement) error {
	if err := c.Act(resource.Scratch()); err != nil {
		return err
	}
	f, err := r.Temp()
	if err != nil {
		return err
	}
	tmp := f.Name()
	defer os.Remove(tmp) //nolint:errcheck // already renamed unless there was an error
	_, err = f.Write(r.Content)
	if err = errors.Join(err, f.Close()); err != nil {
		return r.Failed(err, tmp)
	}
	if r.check != nil {
		if err := r.check(tmp); err != nil {
			return err
		}
	}
	m := &Mover{Call: c, Unsafe: r.unsafe, Raised: func(err error, path string) error {
		return Raise(AsOSError(err, path, true).Error())
	}}
	return m.AtomicMove(tmp, tmp, r.Dest, true)
}

// AttributesAfter sets the attributes of an edited file and completes the
// module's message; diff may be nil.
func (c *Call) AttributesAfter(ctx context.Context, f *FileCommon, path string, changed bool, msg string, diff *value.Dict) (bool, string, error) {
	also, err := c.SetAttrs(ctx, c.CommonArgs(f, path, false), false, diff)
	if err != nil || !also {
		return changed, msg, err
	}
	if changed {
		msg += " and "
	}
	return true, msg + "ownership, perms or SE linux context changed", nil
}
