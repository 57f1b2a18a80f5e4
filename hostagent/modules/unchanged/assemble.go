package unchanged

import (
	"context"
	"crypto/md5"
	"crypto/sha1"
	"encoding/hex"
	"io"
	"os"
	"strings"

	"volant/controller/project/compat"
	"volant/hostagent/hostenv"
	"volant/hostagent/modules/native"
	"volant/internal/py"
	"volant/internal/py/pyregexp"
	"volant/internal/py/value"
)

type assembleArgs struct {
	Src          string  `arg:"src,required,type=path"`
	Delimiter    string  `arg:"delimiter"`
	Dest         string  `arg:"dest,required,type=path"`
	Backup       bool    `arg:"backup,default=no"`
	RemoteSrc    bool    `arg:"remote_src,default=yes"`
	Regexp       *string `arg:"regexp"`
	IgnoreHidden bool    `arg:"ignore_hidden,default=no"`
	Validate     string  `arg:"validate"`
	Decrypt      bool    `arg:"decrypt,default=yes"`
	native.FileCommon
}

// assemble confirms that a file consists of the fragments in a directory of the host.
func assemble(ctx context.Context, c *native.Call, a *assembleArgs) (native.Result, error) {
	switch {
	case compat.TooOld(c.Version):
		return nil, native.HandBack("ansible-core is older than 2.19")
	case hostenv.FIPS():
		return nil, native.HandBack("the host is in FIPS mode")
	case strings.Contains(a.Delimiter, `\`):
		return nil, native.HandBack("the delimiter has a backslash")
	case a.Validate != "" && !strings.Contains(a.Validate, "%s"):
		return nil, native.HandBack("validate does not name the file")
	}
	if err := c.OnlyPlain(a.Dest); err != nil {
		return nil, err
	}
	if !native.IsFile(c.AbsPath(a.Dest)) {
		return nil, errChange
	}
	present, err := native.Digest(ctx, c.AbsPath(a.Dest), "sha1")
	if err != nil {
		return nil, err
	}

	checksum, md5sum := sha1.New(), md5.New()
	if err := joinFragments(ctx, c, a, io.MultiWriter(checksum, md5sum)); err != nil {
		return nil, err
	}
	if hex.EncodeToString(checksum.Sum(nil)) != present {
		return nil, errChange
	}
	if err := hasAttributes(ctx, c, &a.FileCommon, c.CommonArgs(&a.FileCommon, a.Dest, false)); err != nil {
		return nil, err
	}
	return value.DictOf("src", a.Src, "dest", a.Dest, "checksum", present, "md5sum", hex.EncodeToString(md5sum.Sum(nil)), "changed", false, "msg", "OK"), nil
}

// joinFragments writes the content that the destination should have.
func joinFragments(ctx context.Context, c *native.Call, a *assembleArgs, w io.Writer) error {
	paths, err := fragments(c, a)
	if err != nil {
		return err
	}
	delimiter := a.Delimiter
	if delimiter != "" && !strings.HasSuffix(delimiter, "\n") {
		delimiter += "\n"
	}
	between := ""
	for _, path := range paths {
		if err := ctx.Err(); err != nil {
			return err
		}
		content, err := readFile(c, path)
		if err != nil {
			return err
		}
		if _, err := io.WriteString(w, between+content); err != nil {
			return err
		}
		between = delimiter
		if !strings.HasSuffix(content, "\n") {
			between = "\n" + delimiter
		}
	}
	return nil
}

// fragments returns the paths of the selected files, in order.
func fragments(c *native.Call, a *assembleArgs) (paths []string, err error) {
	filter, err := pyregexp.Compile(native.Deref(a.Regexp), 0)
	if err != nil {
		return nil, err
	}
	if !native.IsDir(c.AbsPath(a.Src)) {
		return nil, native.HandBack("src is not a directory")
	}
	entries, err := os.ReadDir(c.AbsPath(a.Src))
	if err != nil {
		return nil, err
	}
	for _, entry := range entries {
		name := entry.Name()
		if !isASCII(name) { // its place in the order depends on the locale
			return nil, native.HandBack("the name of a fragment is not ASCII")
		}
		match, err := filter.Search(name)
		if err != nil {
			return nil, err
		}
		if match == nil || (a.IgnoreHidden && name[0] == '.') {
			continue
		}
		path := py.Join(a.Src, name)
		if err := c.OnlyLocal(path); err != nil {
			return nil, err
		}
		if native.IsFile(c.AbsPath(path)) {
			paths = append(paths, path)
		}
	}
	return paths, nil
}
