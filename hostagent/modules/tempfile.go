package modules

import (
	"context"
	"errors"
	"os"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"volant/hostagent/modules/native"
	"volant/hostagent/undo/resource"
	"volant/internal/py"
	"volant/internal/py/value"
)

type tempfileArgs struct {
	State  string  `arg:"state,default=file,choices=file|directory"`
	Path   *string `arg:"path,type=path"`
	Prefix string  `arg:"prefix,default=ansible."`
	Suffix string  `arg:"suffix,default="`
}

func tempfile(_ context.Context, c *native.Call, a *tempfileArgs) (native.Result, error) {
	if c.Check {
		return nil, c.NoCheck()
	}
	dir := ""
	if a.Path != nil {
		dir = *a.Path
	} else {
		dir = c.TempDir()
	}
	switch {
	case !strings.HasPrefix(dir, "/") || strings.Contains(dir, "//") || strings.Contains(dir, "/."):
		return nil, native.HandBack("unsupported directory")
	case strings.ContainsAny(a.Prefix+a.Suffix, "/\x00"):
		return nil, native.HandBack("unsupported name")
	case !native.IsDir(dir) || unix.Access(dir, unix.W_OK|unix.X_OK) != nil:
		return nil, native.HandBack("the directory is not writable")
	}
	for range 100 {
		path := py.Join(dir, a.Prefix+native.RandomName()+a.Suffix)
		if err := c.Act(resource.File(path)); err != nil {
			return nil, err
		}
		var err error
		if a.State == "file" {
			var f *os.File
			if f, err = os.OpenFile(path, os.O_RDWR|os.O_CREATE|os.O_EXCL|syscall.O_NOFOLLOW, 0o600); err == nil {
				f.Close()
			}
		} else {
			err = syscall.Mkdir(path, 0o700)
		}
		if errors.Is(err, os.ErrExist) {
			continue
		}
		if err != nil {
			return nil, native.Fail(native.AsOSError(err, path, false).Error())
		}
		return value.DictOf("changed", true, "path", path), nil
	}
	return nil, native.HandBack("no unused name was found")
}
