package modules

import (
	"cmp"
	"context"
	"crypto/md5"
	"crypto/sha1"
	"encoding/hex"
	"errors"
	"io"
	"strings"
	"sync"
	"syscall"

	"volant/hostagent/hostenv"
	"volant/hostagent/modules/native"
	"volant/hostagent/undo/resource"
	"volant/internal/fileio"
	"volant/internal/procs"
	"volant/internal/py"
	"volant/internal/py/value"
)

type copyArgs struct {
	Src         *string `arg:"src,type=path"`
	Basename    *string `arg:"_original_basename"`
	Content     *string `arg:"content,nolog"`
	Dest        string  `arg:"dest,required,type=path"`
	Backup      bool    `arg:"backup,default=no"`
	Force       bool    `arg:"force,default=yes"`
	Validate    *string `arg:"validate"`
	DirMode     any     `arg:"directory_mode,type=raw"`
	RemoteSrc   bool    `arg:"remote_src,default=no"`
	LocalFollow *bool   `arg:"local_follow"`
	Checksum    *string `arg:"checksum"`
	Follow      bool    `arg:"follow,default=no"`
	native.FileCommon
}

// copyRun is one run of the copy module, from looking to acting.
type copyRun struct {
	*native.Call
	a              *copyArgs
	src, dest      string
	sha, md5       any // of src; None when it has none
	changed        bool
	backup         string
	validateFormat func(string) string
}

func copyModule(ctx context.Context, c *native.Call, a *copyArgs) (native.Result, error) {
	r := &copyRun{Call: c, a: a, dest: a.Dest}
	if err := r.covered(); err != nil {
		return nil, err
	}
	if err := leaveToPythonInFIPSMode(c); err != nil {
		return nil, err
	}
	if err := r.lookAtSource(ctx); err != nil {
		return nil, err
	}
	if res, err := r.intermediate(ctx); res != nil || err != nil {
		return res, err
	}
	sumDest, res, err := r.lookAtDest(ctx)
	if res != nil || err != nil {
		return res, err
	}
	if r.sha != sumDest || native.IsLink(r.AbsPath(r.dest)) {
		if !c.Check {
			if err := r.install(ctx); err != nil {
				return nil, err
			}
		}
		r.changed = true
	}
	out := value.DictOf("dest", r.dest, "src", r.src, "md5sum", r.md5, "checksum", r.sha)
	if r.backup != "" {
		out.Set("backup_file", r.backup)
	}
	r.changed, err = c.SetAttrs(ctx, c.CommonArgs(&a.FileCommon, r.dest, a.Follow), r.changed, nil)
	if err != nil {
		return nil, err
	}
	out.Set("changed", r.changed)
	return out, nil
}

// covered hands back what only the Python module does.
func (r *copyRun) covered() error {
	a := r.a
	switch {
	case a.Src == nil || *a.Src == "":
		return native.HandBack("no src")
	case a.Dest == "" || strings.IndexByte(a.Dest+*a.Src, 0) >= 0:
		return native.HandBack("unsupported path")
	case native.IsDir(r.AbsPath(*a.Src)):
		return native.HandBack("src is a directory")
	}
	r.src = *a.Src
	if err := usableMode(a.DirMode); err != nil {
		return err
	}
	var err error
	if r.validateFormat, err = validateFormat(a.Validate); err != nil {
		return err
	}
	if !strings.Contains(r.dest, "/") {
		r.dest = "./" + r.dest
	}
	return nil
}

// validateFormat reads the command of `validate`, in which %s stands for the
// file; nil when it has none. A format that does more is handed back.
func validateFormat(v *string) (func(string) string, error) {
	if v == nil {
		return nil, nil
	}
	parts := strings.Split(strings.ReplaceAll(*v, "%%", "\x00"), "%s")
	if strings.Contains(strings.Join(parts, ""), "%") || len(parts) > 2 || strings.Contains(*v, "\x00") {
		return nil, native.HandBack("validate uses an unsupported format")
	}
	if len(parts) < 2 {
		return nil, nil
	}
	return func(path string) string { return strings.ReplaceAll(strings.Join(parts, path), "\x00", "%") }, nil
}

// lookAtSource reads what src is like and its checksums.
func (r *copyRun) lookAtSource(ctx context.Context) error {
	a, p := r.a, r.AbsPath(r.src)
	if !native.Exists(p) {
		return native.Fail("Source " + r.src + " not found")
	}
	if syscall.Access(p, 4) != nil {
		return native.Fail("Source " + r.src + " not readable")
	}
	if m, ok := a.Mode.(string); ok && m == "preserve" {
		var st syscall.Stat_t
		if err := syscall.Stat(p, &st); err != nil {
			return native.Raise(native.AsOSError(err, r.src, true).Error())
		}
		a.Mode = native.ModeText(st.Mode)
		r.Params.Set("mode", a.Mode)
	}
	if err := usableMode(a.Mode); err != nil {
		return err
	}
	switch {
	case native.IsFile(p):
		if err := r.OnlyPlain(p); err != nil {
			return err
		}
		sha, md, err := digests(ctx, p)
		if err != nil {
			return native.HandBack("the checksum of src: %v", err)
		}
		r.sha = sha
		if !hostenv.FIPS() {
			r.md5 = md
		}
	case a.RemoteSrc:
		return native.Fail("Cannot copy invalid source '" + r.src + "': not a file")
	default:
		return native.HandBack("src is not a file")
	}
	if a.Checksum != nil && *a.Checksum != "" && r.sha != *a.Checksum {
		return native.Fail("Copied file does not match the expected checksum. Transfer failed.", "checksum", r.sha, "expected_checksum", *a.Checksum)
	}
	return nil
}

// hashApartFrom is the size of a file from which each of its digests is worth a processor.
const hashApartFrom = 8 << 20

// digests are the SHA-1 and MD5 of a file.
func digests(ctx context.Context, path string) (sha, md string, err error) {
	var st syscall.Stat_t
	if syscall.Stat(path, &st) == nil && st.Size >= hashApartFrom {
		defer procs.All()()
		var other sync.WaitGroup
		var mdErr error
		other.Go(func() { md, mdErr = native.Digest(ctx, path, "md5") }) // ends before this returns
		sha, err = native.Digest(ctx, path, "sha1")
		other.Wait()
		return sha, md, cmp.Or(err, mdErr)
	}
	f, err := fileio.Open(path)
	if err != nil {
		return "", "", err
	}
	defer f.Close()
	h, m := sha1.New(), md5.New()
	b := native.CopyBuffers.Get().(*[128 << 10]byte)
	defer native.CopyBuffers.Put(b)
	for {
		n, err := f.Read(b[:])
		h.Write(b[:n])
		m.Write(b[:n])
		if err == io.EOF {
			return hex.EncodeToString(h.Sum(nil)), hex.EncodeToString(m.Sum(nil)), nil
		}
		if err == nil {
			err = ctx.Err()
		}
		if err != nil {
			return "", "", err
		}
	}
}

// intermediate makes the directories of a dest that ends in a slash. A result
// ends the module.
func (r *copyRun) intermediate(ctx context.Context) (*value.Dict, error) {
	a := r.a
	if !strings.HasSuffix(r.dest, "/") {
		return nil, nil
	}
	if a.Basename != nil && *a.Basename != "" {
		r.dest = py.Join(r.dest, *a.Basename)
	}
	dir := py.Dirname(r.dest)
	if native.Exists(r.AbsPath(dir)) {
		return nil, nil
	}
	if r.Check {
		return value.DictOf("msg", "dest directory "+dir+" would be created", "changed", true, "src", r.src), nil
	}
	top, names := r.missingDirs(dir)
	cur := top
	for _, n := range names {
		cur = py.Join(cur, n)
		if err := makeDir(r.Env, r.AbsPath(cur)); err != nil && !errors.Is(err, syscall.EEXIST) {
			return nil, native.Raise(native.AsOSError(err, cur, true).Error())
		}
	}
	r.changed = true
	at := r.CommonArgs(&a.FileCommon, a.Dest, a.Follow)
	at.Mode = a.DirMode
	cur = top
	for _, n := range names {
		cur = py.Join(cur, n)
		at.Path = cur
		var err error
		if r.changed, err = r.SetAttrs(ctx, at, r.changed, nil); err != nil {
			return nil, err
		}
	}
	return nil, nil
}

// missingDirs splits a directory into the part that exists and the names of
// those to be made below it.
func (r *copyRun) missingDirs(dir string) (string, []string) {
	head, tail := py.Dirname(dir), dir[strings.LastIndexByte(dir, '/')+1:]
	if head == "" {
		return ".", []string{tail}
	}
	if native.Exists(r.AbsPath(head)) {
		return head, []string{tail}
	}
	top, names := r.missingDirs(head)
	return top, append(names, tail)
}

// lookAtDest settles what is written and gives its checksum. A result ends the
// module.
func (r *copyRun) lookAtDest(ctx context.Context) (any, *value.Dict, error) {
	a := r.a
	if native.IsDir(r.AbsPath(r.dest)) {
		base := r.src[strings.LastIndexByte(r.src, '/')+1:]
		if a.Basename != nil && *a.Basename != "" {
			base = *a.Basename
		}
		r.dest = py.Join(r.dest, base)
	}
	var sum any
	if native.Exists(r.AbsPath(r.dest)) {
		if native.IsLink(r.AbsPath(r.dest)) && a.Follow {
			r.dest = native.Realpath(r.AbsPath(r.dest))
		}
		if !a.Force {
			return nil, value.DictOf("msg", "file already exists", "src", r.src, "dest", r.dest, "changed", false), nil
		}
		if err := r.OnlyPlain(r.dest); err != nil {
			return nil, nil, err
		}
		if syscall.Access(r.AbsPath(r.dest), 4) == nil && native.IsFile(r.AbsPath(r.dest)) {
			s, err := native.Digest(ctx, r.AbsPath(r.dest), "sha1")
			if err != nil {
				return nil, nil, native.Raise(native.AsOSError(err, r.dest, false).Error())
			}
			sum = s
		}
	} else if dir := py.Dirname(r.dest); !native.Exists(r.AbsPath(dir)) {
		var st syscall.Stat_t
		if syscall.Stat(r.AbsPath(dir), &st) == syscall.EACCES {
			return nil, nil, native.Fail("Destination directory " + dir + " is not accessible")
		}
		return nil, nil, native.Fail("Destination directory " + dir + " does not exist")
	}
	if dir := py.Dirname(r.dest); syscall.Access(r.AbsPath(dir), 2) != nil && !a.Unsafe {
		return nil, nil, native.Fail("Destination " + dir + " not writable")
	}
	return sum, nil, nil
}

// install puts src in the place of dest.
func (r *copyRun) install(ctx context.Context) error {
	if err := r.Act(resource.Scratch()); err != nil {
		return err
	}
	a, dest := r.a, r.AbsPath(r.dest)
	if a.Backup && native.Exists(dest) {
		name, err := r.BackupLocal(ctx, r.dest)
		if err != nil {
			return err
		}
		r.backup = name
	}
	if native.IsLink(dest) { // a link becomes a file
		if err := r.Act(resource.Replace(dest, r.src)); err != nil {
			return err
		}
		err := syscall.Unlink(dest)
		if err == nil {
			err = createFile(r.Env, dest)
		}
		if err != nil {
			return r.failedCopy(err, r.dest)
		}
	}
	if a.Validate != nil && *a.Validate != "" {
		if err := r.validate(ctx); err != nil {
			return err
		}
	}
	from, shown := r.AbsPath(r.src), r.src
	if a.RemoteSrc {
		tmp, err := r.TemporaryCopy(from, py.Dirname(dest))
		if err != nil {
			return r.failedCopy(err, r.src)
		}
		from, shown = tmp, tmp
	}
	m := &native.Mover{Call: r.Call, Unsafe: a.Unsafe, Raised: r.failedCopy}
	return m.AtomicMove(from, shown, r.dest, !a.RemoteSrc)
}

// failedCopy is what the module makes of an OSError while it copies.
func (r *copyRun) failedCopy(err error, path string) error {
	return native.Raise("Failed to copy "+value.Repr(r.src)+" to "+value.Repr(r.dest)+".", native.AsOSError(err, path, true).Error())
}

// prepareSource gives src the attributes that the validator is to see.
func (r *copyRun) prepareSource() error {
	a := r.a
	if describe := r.Describe; !a.RemoteSrc { // it is staged
		r.Describe = nil
		defer func() { r.Describe = describe }()
	}
	if _, err := r.SetMode(r.src, a.Mode, false, nil); err != nil {
		return err
	}
	if _, err := r.SetOwner(r.src, a.Owner, false, nil); err != nil {
		return err
	}
	_, err := r.SetGroup(r.src, a.Group, false, nil)
	return err
}

func (r *copyRun) validate(ctx context.Context) error {
	a := r.a
	if err := r.prepareSource(); err != nil {
		return err
	}
	if r.validateFormat == nil {
		return native.Fail("validate must contain %s: " + *a.Validate)
	}
	got, err := r.RunValidator(ctx, r.validateFormat(r.src))
	if err != nil {
		return err
	}
	if got.RC != 0 {
		return native.Fail("failed to validate", "exit_status", int64(got.RC), "stdout", string(got.Stdout), "stderr", string(got.Stderr))
	}
	return nil
}
