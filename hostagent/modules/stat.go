package modules

import (
	"context"
	"fmt"
	"os"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"volant/controller/project/compat"
	"volant/hostagent/hostenv"
	"volant/hostagent/modules/native"
	"volant/internal/py/value"
)

type statArgs struct {
	Path       string `arg:"path,required,type=path,alias=dest|name"`
	Follow     bool   `arg:"follow,default=no"`
	Checksum   bool   `arg:"get_checksum,default=yes"`
	Mime       bool   `arg:"get_mime,default=yes,alias=mime|mime_type|mime-type"`
	Attributes bool   `arg:"get_attributes,default=yes,alias=attr|attributes"`
	SELinux    bool   `arg:"get_selinux_context,default=no"`
	Algorithm  string `arg:"checksum_algorithm,default=sha1,choices=md5|sha1|sha224|sha256|sha384|sha512,alias=checksum|checksum_algo"`
}

func statModule(ctx context.Context, c *native.Call, a *statArgs) (native.Result, error) {
	path := c.AbsPath(a.Path)
	var st syscall.Stat_t
	var err error
	if a.Follow {
		err = syscall.Stat(path, &st)
	} else {
		err = syscall.Lstat(path, &st)
	}
	if err == syscall.ENOENT {
		return value.DictOf("changed", false, "stat", value.DictOf("exists", false)), nil
	}
	if err != nil {
		e := native.AsOSError(err, a.Path, true)
		return nil, native.FailBecause(e, value.Strerror(e.Errno))
	}
	out := statDict(a.Path, &st, native.FileTimes(path, &st))
	addBlocks(c.Env, out, &st)
	out.Set("block_size", int64(st.Blksize))
	out.Set("device_type", int64(st.Rdev))
	readable := syscall.Access(path, unix.R_OK) == nil
	out.Set("readable", readable)
	out.Set("writeable", syscall.Access(path, unix.W_OK) == nil)
	out.Set("executable", syscall.Access(path, unix.X_OK) == nil)
	if st.Mode&syscall.S_IFMT == syscall.S_IFLNK {
		out.Set("lnk_source", native.Realpath(path))
		target, err := os.Readlink(path)
		if err != nil {
			return nil, native.Raise(native.AsOSError(err, a.Path, true).Error())
		}
		out.Set("lnk_target", target)
	}
	if n, ok := native.Users.Name(st.Uid); ok {
		out.Set("pw_name", n)
	}
	if n, ok := native.Groups.Name(st.Gid); ok {
		out.Set("gr_name", n)
	}
	if a.Checksum && readable && st.Mode&syscall.S_IFMT == syscall.S_IFREG {
		if a.Algorithm == "md5" && hostenv.FIPS() {
			return nil, native.HandBack("md5 with FIPS mode on")
		}
		if err := c.OnlyPlain(path); err != nil {
			return nil, err
		}
		sum, err := native.Digest(ctx, path, a.Algorithm)
		if err != nil {
			return nil, native.Raise(native.AsOSError(err, a.Path, true).Error())
		}
		out.Set("checksum", sum)
	}
	if a.Mime {
		addMime(ctx, c, out, a.Path)
	}
	if a.Attributes {
		out.Set("version", nil)
		out.Set("attributes", value.ListOf())
		out.Set("attr_flags", "")
		if at, ok := c.FileAttributes(a.Path, true); ok {
			out.Set("version", at.Version)
			out.Set("attributes", at.Words())
			out.Set("attr_flags", at.Flags)
		}
	}
	if a.SELinux {
		parts, err := c.LabelParts(a.Path)
		if err != nil {
			return nil, err
		}
		out.Set("selinux_context", parts)
	}
	return value.DictOf("changed", false, "stat", out), nil
}

func addMime(ctx context.Context, c *native.Call, out *value.Dict, path string) {
	out.Set("mimetype", "unknown")
	out.Set("charset", "unknown")
	file, ok := c.BinPath("file")
	if !ok {
		return
	}
	r, err := c.Run(ctx, &native.Command{Argv: []string{file, "--mime-type", "--mime-encoding", path}, Reads: true})
	if err != nil || r.RC != 0 {
		return
	}
	text := string(r.Stdout)
	i := strings.LastIndexByte(text, ':')
	if i < 0 {
		return
	}
	parts := strings.Split(text[i+1:], ";")
	if len(parts) != 2 {
		return
	}
	out.Set("mimetype", strings.TrimSpace(parts[0]))
	if _, charset, ok := strings.Cut(parts[1], "="); ok {
		charset, _, _ = strings.Cut(charset, "=")
		out.Set("charset", strings.TrimSpace(charset))
	}
}

// seconds is a time as Python's float.
func seconds(t time.Time) float64 { return float64(t.Unix()) + 1e-9*float64(t.Nanosecond()) }

func statDict(path string, st *syscall.Stat_t, times native.Times) *value.Dict {
	kind := st.Mode & syscall.S_IFMT
	d := value.NewDict(40)
	d.Set("exists", true)
	d.Set("path", path)
	d.Set("mode", fmt.Sprintf("%04o", st.Mode&0o7777))
	d.Set("isdir", kind == syscall.S_IFDIR)
	d.Set("ischr", kind == syscall.S_IFCHR)
	d.Set("isblk", kind == syscall.S_IFBLK)
	d.Set("isreg", kind == syscall.S_IFREG)
	d.Set("isfifo", kind == syscall.S_IFIFO)
	d.Set("islnk", kind == syscall.S_IFLNK)
	d.Set("issock", kind == syscall.S_IFSOCK)
	d.Set("uid", int64(st.Uid))
	d.Set("gid", int64(st.Gid))
	d.Set("size", st.Size)
	d.Set("inode", int64(st.Ino))
	d.Set("dev", int64(st.Dev))
	d.Set("nlink", int64(st.Nlink))
	d.Set("atime", seconds(times.Atime))
	d.Set("mtime", seconds(times.Mtime))
	d.Set("ctime", seconds(times.Ctime))
	for _, p := range []struct {
		name string
		bit  uint32
	}{
		{"wusr", 0o200},
		{"rusr", 0o400},
		{"xusr", 0o100},
		{"wgrp", 0o20},
		{"rgrp", 0o40},
		{"xgrp", 0o10},
		{"woth", 0o2},
		{"roth", 0o4},
		{"xoth", 0o1},
		{"isuid", 0o4000},
		{"isgid", 0o2000},
	} {
		d.Set(p.name, st.Mode&p.bit != 0)
	}
	return d
}

// addBlocks adds the space that a file occupies.
func addBlocks(env *native.Env, d *value.Dict, st *syscall.Stat_t) {
	d.Set("blocks", st.Blocks)
	if env.Has(compat.DiskUsageBytes) {
		d.Set("disk_usage_bytes", st.Blocks*512)
	}
}
