package native

import (
	"context"
	"errors"
	"os"
	"strconv"
	"strings"
	"syscall"

	"volant/hostagent/undo/resource"
	"volant/internal/argspec"
	"volant/internal/filemode"
	"volant/internal/py"
	"volant/internal/py/value"
)

// FileCommon are the arguments of every module that sets a file's attributes.
type FileCommon struct {
	Mode       any     `arg:"mode,type=raw"`
	Owner      *string `arg:"owner"`
	Group      *string `arg:"group"`
	SEUser     *string `arg:"seuser"`
	SERole     *string `arg:"serole"`
	SELevel    *string `arg:"selevel"`
	SEType     *string `arg:"setype"`
	Attributes *string `arg:"attributes,alias=attr"`
	Unsafe     bool    `arg:"unsafe_writes,default=no"`
}

// UnsafeWritesRule is the fallback of unsafe_writes.
var UnsafeWritesRule = Option("unsafe_writes", func(o *argspec.Option) { o.Fallback = []string{"ANSIBLE_UNSAFE_WRITES"} })

// Attrs are the attributes to give to path.
type Attrs struct {
	Path         string
	Mode         any
	owner, group *string
	attributes   *string
	label        label
	labelErr     error // from resolving _default
}

// CommonArgs is load_file_common_arguments: with follow, a link's target.
func (c *Call) CommonArgs(f *FileCommon, path string, follow bool) Attrs {
	path = c.ArgEnv().ExpandPath(path)
	if follow && IsLink(c.AbsPath(path)) {
		path = Realpath(c.AbsPath(path))
	}
	a := Attrs{Path: path, Mode: f.Mode, owner: f.Owner, group: f.Group, attributes: f.Attributes}
	a.label, a.labelErr = c.wantedLabel(f, path)
	return a
}

// part returns the dict of that name in diff, and creates it if needed.
func part(diff *value.Dict, name string) *value.Dict {
	d, ok := diff.Lookup(name).(*value.Dict)
	if !ok {
		d = value.NewDict(2)
		diff.Set(name, d)
	}
	return d
}

// Note records the old and new value of a key in diff, which may be nil.
func Note(diff *value.Dict, key string, before, after any) {
	if diff != nil {
		part(diff, "before").Set(key, before)
		part(diff, "after").Set(key, after)
	}
}

// absentInCheck is check_file_absent_if_check_mode.
func (c *Call) absentInCheck(path string) bool { return c.Check && !Exists(c.AbsPath(path)) }

// SetAttrs is set_fs_attributes_if_different. It returns true if it made a change or changed was true. In
// check mode it changes nothing.
func (c *Call) SetAttrs(ctx context.Context, a Attrs, changed bool, diff *value.Dict) (bool, error) {
	if a.labelErr != nil {
		return changed, a.labelErr
	}
	changed, err := c.setLabel(a.Path, a.label, changed, diff)
	if err == nil {
		changed, err = c.SetOwner(a.Path, a.owner, changed, diff)
	}
	if err == nil {
		changed, err = c.SetGroup(a.Path, a.group, changed, diff)
	}
	if err == nil {
		changed, err = c.SetMode(a.Path, a.Mode, changed, diff)
	}
	if err == nil {
		changed, err = c.setAttributes(ctx, a.Path, a.attributes, changed, diff)
	}
	return changed, err
}

// SetOwner sets the owner of path. It returns true if it made a change or changed was true.
func (c *Call) SetOwner(path string, owner *string, changed bool, diff *value.Dict) (bool, error) {
	return c.setID(path, owner, idOwner, changed, diff)
}

// SetGroup is SetOwner for the group.
func (c *Call) SetGroup(path string, group *string, changed bool, diff *value.Dict) (bool, error) {
	return c.setID(path, group, idGroup, changed, diff)
}

// fileID is one of the two ids that a file has.
type fileID struct {
	key, kind, tool string
	names           *database
	of              func(st *syscall.Stat_t) uint32
	change          func(path string, id int) error
}

var (
	idOwner = fileID{
		"owner", "user", "chown", Users,
		func(st *syscall.Stat_t) uint32 { return st.Uid }, func(path string, id int) error { return os.Lchown(path, id, -1) },
	}
	idGroup = fileID{
		"group", "group", "chgrp", Groups,
		func(st *syscall.Stat_t) uint32 { return st.Gid }, func(path string, id int) error { return os.Lchown(path, -1, id) },
	}
)

// setID changes the owner or group of a file. want is a name or a number.
func (c *Call) setID(path string, want *string, f fileID, changed bool, diff *value.Dict) (bool, error) {
	if want == nil {
		return changed, nil
	}
	if c.absentInCheck(path) {
		return true, nil
	}
	var st syscall.Stat_t
	if err := syscall.Lstat(c.AbsPath(path), &st); err != nil {
		return changed, Raise(AsOSError(err, path, true).Error())
	}
	id, ok := py.Int(*want, 10)
	if !ok {
		n, ok := f.names.ID(*want)
		if !ok {
			return changed, Fail(f.tool+" failed: failed to look up "+f.kind+" "+*want, "path", path)
		}
		id = int64(n)
	}
	if int64(f.of(&st)) == id {
		return changed, nil
	}
	Note(diff, f.key, int64(f.of(&st)), id)
	if c.Check {
		return true, nil
	}
	if err := c.Act(resource.Attributes(path)); err != nil {
		return changed, err
	}
	switch err := f.change(c.AbsPath(path), int(id)); {
	case err != nil && f.tool == "chown": // the Python module shows the cause of this one alone
		return changed, FailBecause(AsOSError(err, path, true), "chown failed", "path", path)
	case err != nil:
		return changed, Fail("chgrp failed", "path", path)
	}
	return true, nil
}

// SetMode is SetOwner for the mode.
func (c *Call) SetMode(path string, mode any, changed bool, diff *value.Dict) (bool, error) {
	if mode == nil {
		return changed, nil
	}
	if c.absentInCheck(path) {
		return true, nil
	}
	var st syscall.Stat_t
	if err := syscall.Lstat(c.AbsPath(path), &st); err != nil {
		return changed, Raise(AsOSError(err, path, true).Error())
	}
	want, err := c.wantedMode(path, mode, &st)
	if err != nil {
		return changed, err
	}
	have := int64(st.Mode & 0o7777)
	if have == want {
		return changed, nil
	}
	Note(diff, "mode", ModeText(uint32(have)), pyModeText(want))
	if c.Check {
		return true, nil
	}
	if err := c.chmod(path, want); err != nil {
		return changed, err
	}
	if err := syscall.Lstat(c.AbsPath(path), &st); err != nil {
		return changed, Raise(AsOSError(err, path, true).Error())
	}
	return changed || int64(st.Mode&0o7777) != have, nil
}

// pyModeText is '0%03o' of any integer.
func pyModeText(n int64) string {
	if n < 0 {
		s := strconv.FormatInt(-n, 8)
		for len(s) < 2 {
			s = "0" + s
		}
		return "0-" + s
	}
	s := strconv.FormatInt(n, 8)
	for len(s) < 3 {
		s = "0" + s
	}
	return "0" + s
}

// wantedMode reads a mode: a number as it is, text as octal, else symbolic.
func (c *Call) wantedMode(path string, mode any, st *syscall.Stat_t) (int64, error) {
	switch m := mode.(type) {
	case int64:
		return m, nil
	case bool: // a bool is a number in Python
		if m {
			return 1, nil
		}
		return 0, nil
	}
	text, ok := mode.(string)
	if !ok {
		return 0, HandBack("mode is a %s", value.TypeName(mode))
	}
	n, ok := Octal(text)
	if !ok {
		m, err := filemode.Apply(st.Mode, c.EffectiveUmask(), text)
		if err != nil {
			return 0, Fail("mode must be in octal or symbolic form", "path", path, "details", err.Error())
		}
		n = int64(m)
	}
	return n, nil
}

// Octal is int(s, 8).
func Octal(s string) (int64, bool) {
	s = strings.TrimSpace(s)
	sign := ""
	if s != "" && (s[0] == '-' || s[0] == '+') {
		sign, s = s[:1], s[1:]
	}
	if l := strings.ToLower(s); strings.HasPrefix(l, "0o") {
		s = strings.TrimPrefix(s[2:], "_")
	}
	if s == "" || s[0] == ' ' || s[0] == '\t' || s[0] == '-' || s[0] == '+' {
		return 0, false
	}
	return py.Int(sign+s, 8)
}

// chmod never changes a link's target.
func (c *Call) chmod(path string, mode int64) error {
	if err := c.Act(resource.Attributes(Realpath(c.AbsPath(path)))); err != nil {
		return err
	}
	p := c.AbsPath(path)
	if IsLink(p) {
		var before, after syscall.Stat_t
		err := syscall.Stat(p, &before)
		if err == nil {
			if err = syscall.Chmod(p, uint32(mode)); err == nil {
				if err = syscall.Stat(p, &after); err == nil && before.Mode != after.Mode {
					err = syscall.Chmod(p, before.Mode&0o7777)
				}
			}
		}
		switch err {
		case nil, syscall.EACCES, syscall.EPERM, syscall.EROFS, syscall.ENOENT, syscall.ELOOP:
			return nil
		}
		return Raise(AsOSError(err, path, true).Error())
	}
	if mode < 0 || mode > 1<<31 {
		return HandBack("mode %d", mode)
	}
	if err := syscall.Chmod(p, uint32(mode)); err != nil && !errors.Is(err, syscall.ENOENT) && !errors.Is(err, syscall.ELOOP) {
		return Raise(AsOSError(err, path, true).Error())
	}
	return nil
}

func (c *Call) setAttributes(ctx context.Context, path string, want *string, changed bool, diff *value.Dict) (bool, error) {
	if want == nil {
		return changed, nil
	}
	if c.absentInCheck(path) {
		return true, nil
	}
	have, ok := c.FileAttributes(path, false)
	flags, op := *want, "="
	if strings.HasPrefix(flags, "-") || strings.HasPrefix(flags, "+") {
		op, flags = flags[:1], flags[1:]
	}
	if flags == "" || have.Flags == flags && op != "-" {
		return changed, nil
	}
	chattr, found := c.BinPath("chattr")
	if !found {
		return changed, nil
	}
	var before any
	if ok {
		before = have.Flags
	}
	Note(diff, "attributes", before, op+flags)
	if c.Check {
		return true, nil
	}
	r, err := c.Run(ctx, &Command{Argv: []string{chattr, op + flags, path}, Changes: []resource.Change{resource.Attributes(Realpath(c.AbsPath(path)))}})
	switch {
	case err != nil:
		return true, Fail("chattr failed", "path", path, "details", err.Error())
	case r.RC != 0 || len(r.Stderr) > 0:
		return true, Fail("chattr failed", "path", path, "details", "Error while setting attributes: "+string(r.Stdout)+string(r.Stderr))
	}
	return true, nil
}
