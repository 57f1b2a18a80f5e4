package modules

import (
	"cmp"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"volant/controller/project/compat"
	"volant/hostagent/modules/native"
	"volant/hostagent/selinux"
	"volant/hostagent/undo/resource"
	"volant/hostagent/undo/system"
	"volant/internal/lazyregexp"
	"volant/internal/py"
	"volant/internal/py/value"
)

// tool runs useradd, usermod or the like, with the user's name as the last argument. In
// check mode it only notes that the command would run.
func (u *account) tool(name string, words []string, changes []resource.Change) error {
	u.res.Set("changed", true)
	if u.Check {
		return nil
	}
	bin, _ := u.BinPath(name)
	argv := append(append([]string{bin}, words...), u.a.Name)
	r, err := u.Run(u.ctx, &native.Command{Argv: argv, Changes: changes})
	if err != nil {
		return native.CommandFailed(err, argv)
	}
	if r.RC != 0 {
		return native.Fail(string(r.Stderr), "name", u.a.Name, "rc", int64(r.RC))
	}
	if name != "chage" {
		addOutput(u.res, string(r.Stdout), string(r.Stderr))
	}
	return nil
}

func (u *account) remove() error {
	var words []string
	if u.a.Force {
		words = append(words, "-f")
	}
	if u.a.Remove {
		words = append(words, "-r")
	}
	if err := u.tool("userdel", words, system.RemovedUser(u.a.Name, u.a.Remove)); err != nil {
		return err
	}
	u.res.Set("force", u.a.Force)
	u.res.Set("remove", u.a.Remove)
	return nil
}

// secondary lists the supplementary groups, each once: as they were given, or with names
// by their names in the group database.
func (u *account) secondary(names bool) ([]string, error) {
	var out []string
	for _, g := range strings.Split(strings.Join(u.a.Groups, ","), ",") {
		if g == "" {
			continue
		}
		g = py.Strip(g)
		f := groupOf(g)
		if f == nil {
			return nil, native.Fail("Group " + g + " does not exist")
		}
		if names {
			g = f[0]
		}
		if !slices.Contains(out, g) {
			out = append(out, g)
		}
	}
	return out, nil
}

// flag adds an option and its value, if there is a value.
func flag(words []string, name string, v *string) []string {
	if v == nil {
		return words
	}
	return append(words, name, *v)
}

func (u *account) create() error {
	a := u.a
	if _, err := readShadow(); err != nil {
		return err // checked before the user is added
	}
	var words []string
	if a.UID != nil {
		words = append(words, "-u", strconv.FormatInt(*a.UID, 10))
		if a.NonUnique {
			words = append(words, "-o")
		}
	}
	switch {
	case a.Group != nil && groupOf(*a.Group) == nil:
		return native.Fail("Group " + *a.Group + " does not exist")
	case a.Group != nil:
		words = append(words, "-g", *a.Group)
	case groupOf(a.Name) != nil:
		words = append(words, "-N")
	}
	if len(strings.Join(a.Groups, ",")) > 0 {
		names, err := u.secondary(false)
		if err != nil {
			return err
		}
		words = append(words, "-G", strings.Join(names, ","))
	}
	words = flag(words, "-c", a.Comment)
	orphan := a.Home != nil && a.CreateHome && !native.IsDir(u.AbsPath(py.Dirname(*a.Home)))
	if orphan { // useradd does not make parent directories
		if err := u.makeHome(*a.Home); err != nil {
			return err
		}
	}
	words = flag(words, "-d", a.Home)
	words = flag(words, "-s", a.Shell)
	if a.Expires != nil {
		words = append(words, "-e", expiry(*a.Expires))
	}
	if a.Inactive != nil {
		words = append(words, "-f", strconv.FormatInt(*a.Inactive, 10))
	}
	if a.Password != nil { // on the command line, as the Python module has it
		words = append(words, "-p", u.hash())
	}
	if a.CreateHome {
		words = append(words, "-m")
		words = flag(words, "-k", a.Skeleton)
		if a.Umask != nil {
			words = append(words, "-K", "UMASK="+*a.Umask)
		}
	} else {
		words = append(words, "-M")
	}
	if a.System {
		words = append(words, "-r")
	}
	words = keyed(words, "UID_MIN", a.UIDMin)
	words = keyed(words, "UID_MAX", a.UIDMax)
	if err := u.tool("useradd", words, system.NewUser(a.Name, native.Deref(a.Home), a.CreateHome)); err != nil {
		return err
	}
	if err := u.look(); err != nil {
		return native.AfterChange(err)
	}
	if orphan && u.entry != nil {
		if err := u.ownHome(*a.Home); err != nil {
			return err
		}
	}
	u.res.Set("system", a.System)
	u.res.Set("create_home", a.CreateHome)
	return nil
}

// hash is the password hash as it goes into /etc/shadow, with a ! in front if the
// password is to be locked.
func (u *account) hash() string {
	if u.a.Lock != nil && *u.a.Lock {
		return "!" + *u.a.Password
	}
	return *u.a.Password
}

// expiry is a date in the form that useradd and usermod take. A time before 1970 means
// never, which is an empty text.
func expiry(seconds float64) string {
	if seconds < 0 {
		return ""
	}
	return time.Unix(int64(math.Floor(seconds)), 0).UTC().Format("2006-01-02")
}

func (u *account) modify() error {
	a := u.a
	var words []string
	uid, _ := py.Int(u.entry[2], 10)
	if a.UID != nil && *a.UID != uid {
		words = append(words, "-u", strconv.FormatInt(*a.UID, 10))
		if a.NonUnique {
			words = append(words, "-o")
		}
	}
	if a.Group != nil {
		g := groupOf(*a.Group)
		if g == nil {
			return native.Fail("Group " + *a.Group + " does not exist")
		}
		if g[2] != u.entry[3] {
			words = append(words, "-g", g[2])
		}
	}
	more, err := u.membership()
	if err != nil {
		return err
	}
	words = append(words, more...)
	differs := func(want *string, at int) bool { return want != nil && *want != u.entry[at] }
	if differs(a.Comment, 4) {
		words = append(words, "-c", *a.Comment)
	}
	if differs(a.Home, 5) {
		words = append(words, "-d", *a.Home)
		if a.MoveHome {
			words = append(words, "-m")
		}
	}
	if differs(a.Shell, 6) {
		words = append(words, "-s", *a.Shell)
	}
	words = append(words, u.expires()...)
	if a.Inactive != nil {
		words = append(words, "-f", strconv.FormatInt(*a.Inactive, 10))
	}
	if words = u.secret(words); len(words) > 0 {
		if err := u.tool("usermod", words, system.User(a.Name)); err != nil {
			return err
		}
		if !u.Check {
			if err := u.look(); err != nil {
				return native.AfterChange(err)
			}
		}
	}
	u.res.Set("append", a.Append)
	u.res.Set("move_home", a.MoveHome)
	return nil
}

// membership changes the supplementary groups.
func (u *account) membership() ([]string, error) {
	if u.a.Groups == nil {
		return nil, nil
	}
	want, err := u.secondary(true)
	if err != nil {
		return nil, err
	}
	have, err := u.memberOf("")
	if err != nil {
		return nil, err
	}
	lacks := slices.ContainsFunc(want, func(g string) bool { return !slices.Contains(have, g) })
	exceeds := slices.ContainsFunc(have, func(g string) bool { return !slices.Contains(want, g) })
	switch {
	case u.a.Append && lacks:
		return []string{"-a", "-G", strings.Join(want, ",")}, nil
	case !u.a.Append && (lacks || exceeds):
		return []string{"-G", strings.Join(want, ",")}, nil
	}
	return nil, nil
}

func (u *account) expires() []string {
	if u.a.Expires == nil {
		return nil
	}
	have := int64(0)
	if u.shadow != nil {
		have = shadowNumber(u.shadow[7])
	}
	want := math.Floor(*u.a.Expires)
	switch {
	case want < 0 && have >= 0:
		return []string{"-e", ""}
	case want >= 0 && have != int64(math.Floor(want/86400)):
		return []string{"-e", expiry(want)}
	}
	return nil
}

// shadowNumber is a number of /etc/shadow as C's getspnam returns it.
func shadowNumber(s string) int64 {
	n, err := strconv.ParseInt(s, 10, 64)
	if err != nil {
		return -1
	}
	return n
}

// secret adds the options of usermod that change the password or its lock.
func (u *account) secret(words []string) []string {
	a, hash := u.a, u.entry[1]
	if len(hash) <= 1 {
		hash = ""
		if u.shadow != nil {
			hash = u.shadow[1]
		}
	}
	locked := strings.HasPrefix(hash, "!")
	if a.Password != nil && a.Update == "always" && strings.TrimLeft(hash, "!") != strings.TrimLeft(*a.Password, "!") {
		return append(words, "-p", u.hash())
	}
	switch {
	case a.Lock == nil || *a.Lock == locked:
	case *a.Lock:
		words = append(words, "-L")
	default:
		words = append(words, "-U")
	}
	return words
}

// age sets the minimum and maximum age of the password, and when the user is warned.
func (u *account) age() error {
	if u.shadow == nil {
		return nil
	}
	var words []string
	for _, f := range []struct {
		flag string
		want *int64
		at   int
	}{{"-m", u.a.ExpireMin, 3}, {"-M", u.a.ExpireMax, 4}, {"-W", u.a.ExpireWarn, 5}} {
		if f.want != nil && *f.want != shadowNumber(u.shadow[f.at]) {
			words = append(words, f.flag, strconv.FormatInt(*f.want, 10))
		}
	}
	if len(words) == 0 {
		return nil
	}
	return u.tool("chage", words, system.User(u.a.Name))
}

var (
	homeMode  = lazyregexp.New(`^HOME_MODE\s+(\d+)$`)
	umaskLine = lazyregexp.New(`^UMASK\s+(\d+)$`)
)

// failedHome is the module's error when a home directory cannot be made.
func failedHome(err error, path string) error {
	return native.Fail(native.AsOSError(err, path, false).Error())
}

// makeHome makes a home directory with the files of the skeleton directory.
func (u *account) makeHome(path string) error {
	if native.Exists(u.AbsPath(path)) {
		return nil
	}
	if err := u.ActAll(append(u.NewParents(path), resource.Tree(path))); err != nil {
		return err
	}
	skeleton := "/etc/skel"
	if u.a.Skeleton != nil {
		skeleton = *u.a.Skeleton
	}
	var err error
	if native.Exists(skeleton) && skeleton != os.DevNull {
		err = copyTree(skeleton, u.AbsPath(path))
	} else {
		err = os.MkdirAll(u.AbsPath(path), 0o777&^os.FileMode(u.EffectiveUmask()))
	}
	if err != nil {
		return failedHome(err, path)
	}
	b, err := os.ReadFile("/etc/login.defs")
	if err != nil {
		return nil
	}
	mode := int64(0o755)
	for line := range strings.Lines(string(b)) {
		line = strings.TrimSuffix(line, "\n")
		if m := homeMode.FindStringSubmatch(line); m != nil {
			mode, _ = native.Octal(m[1])
			break
		}
		if m := umaskLine.FindStringSubmatch(line); m != nil {
			n, _ := native.Octal(m[1])
			mode = 0o777 &^ n
		}
	}
	if err := syscall.Chmod(u.AbsPath(path), uint32(mode)); err != nil {
		return failedHome(err, path)
	}
	return nil
}

// copyTree is shutil.copytree with symlinks=True.
func copyTree(from, to string) error {
	entries, err := os.ReadDir(from)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(to, 0o755); err != nil {
		return err
	}
	for _, e := range entries {
		src, dst := filepath.Join(from, e.Name()), filepath.Join(to, e.Name())
		switch {
		case e.Type()&os.ModeSymlink != 0:
			var target string
			if target, err = os.Readlink(src); err == nil {
				err = os.Symlink(target, dst)
			}
			if label, _ := selinux.Label(src); err == nil && label != "" {
				_ = selinux.SetLabel(dst, label) // shutil ignores a refusal
			}
		case e.IsDir():
			err = copyTree(src, dst)
		default:
			err = cmp.Or(native.CopyContent(src, dst, 0o666), native.CopyStat(src, dst))
		}
		if err != nil {
			return err
		}
	}
	return native.CopyStat(from, to)
}

// ownHome makes the user the owner of a home directory and of all in it but symbolic
// links.
func (u *account) ownHome(path string) error {
	if err := u.Act(resource.Tree(path)); err != nil {
		return err
	}
	uid, _ := py.Int(u.entry[2], 10)
	gid, _ := py.Int(u.entry[3], 10)
	err := filepath.WalkDir(u.AbsPath(path), func(p string, e os.DirEntry, err error) error {
		if err != nil || e.Type()&os.ModeSymlink != 0 {
			return err
		}
		if err := u.Act(resource.Scratch()); err != nil {
			return err
		}
		return os.Lchown(p, int(uid), int(gid))
	})
	if err != nil {
		return failedHome(err, path)
	}
	return nil
}

// key makes an SSH key for the user if there is none. The result tells its fingerprint
// and public part.
func (u *account) key() error {
	a, home := u.a, u.entry[5]
	file := filepath.Join(".ssh", "id_"+a.KeyType)
	if a.KeyFile != nil {
		file = *a.KeyFile
	}
	if !strings.HasPrefix(file, "/") && !native.Exists(home) && !u.Check {
		return native.Fail("User "+a.Name+" home directory does not exist", "name", a.Name, "rc", int64(1))
	}
	file = py.Join(home, file)
	if err := u.makeKey(file); err != nil {
		return err
	}
	print := ""
	if native.Exists(file) {
		bin, err := u.NeedBin("ssh-keygen")
		if err != nil {
			return err
		}
		r, err := u.Run(u.ctx, &native.Command{Argv: []string{bin, "-l", "-f", file}, Reads: true})
		if err != nil {
			return native.CommandFailed(err, []string{bin})
		}
		print = string(r.Stdout)
		if r.RC != 0 {
			print = string(r.Stderr)
		}
	}
	u.res.Set("ssh_fingerprint", py.Strip(print))
	u.res.Set("ssh_key_file", file)
	var public any
	switch b, err := u.ReadEdited(file + ".pub"); {
	case native.IsHandBack(err):
		return native.AfterChange(err)
	case err == nil:
		public = py.Strip(string(b))
	}
	u.res.Set("ssh_public_key", public)
	return nil
}

func (u *account) makeKey(file string) error {
	a, dir := u.a, py.Dirname(file)
	failed := func(msg string) error { return native.Fail(msg, "name", a.Name, "rc", int64(1)) }
	uid, _ := py.Int(u.entry[2], 10)
	gid, _ := py.Int(u.entry[3], 10)
	if !native.Exists(dir) {
		if u.Check {
			u.res.Set("changed", true)
			return nil
		}
		if err := u.Act(resource.File(dir)); err != nil {
			return err
		}
		err := syscall.Mkdir(dir, 0o700)
		if err == nil {
			err = os.Lchown(dir, int(uid), int(gid))
		}
		if err != nil && u.Has(compat.UserKeyLinks) {
			return failed("Failed to create ssh directory " + dir + ": " + errnoRepr(native.ErrnoOf(err)))
		}
		if err != nil {
			return failed("Failed to create " + dir + ": " + native.AsOSError(err, dir, false).Error())
		}
	}
	var answer []byte
	for _, f := range []struct{ path, what string }{{file, "private"}, {file + ".pub", "public"}} {
		link := u.Has(compat.UserKeyLinks) && native.IsLink(f.path)
		if !link && !native.Exists(f.path) {
			continue
		}
		if !a.Force {
			u.Warn(`Found existing ssh key %s file "%s", no force, so skipping ssh-keygen generation`, f.what, f.path)
			return nil
		}
		if err := u.Act(resource.File(f.path)); err != nil {
			return err
		}
		u.Warn(`Overwriting existing ssh key %s file "%s"`, f.what, f.path)
		if f.what == "private" {
			answer = []byte("y\n")
		}
		if u.Check || f.what == "private" && !link {
			continue // older Python modules remove the public key even in check mode
		}
		if err := syscall.Unlink(f.path); err != nil {
			return native.Raise(native.AsOSError(err, f.path, false).Error())
		}
	}
	u.res.Set("changed", true)
	if u.Check {
		return nil
	}
	pair := []resource.Change{resource.File(file), resource.File(file + ".pub")}
	if err := u.ActAll(pair); err != nil {
		return err
	}
	bin, err := u.NeedBin("ssh-keygen")
	if err != nil {
		return err
	}
	argv := []string{bin, "-t", a.KeyType}
	if a.KeyBits > 0 {
		argv = append(argv, "-b", strconv.FormatInt(a.KeyBits, 10))
	}
	argv = append(argv, "-C", value.Str(native.Opt(a.KeyComment)), "-f", file, "-N", "")
	r, err := u.Run(u.ctx, &native.Command{Argv: argv, Stdin: answer, Changes: pair})
	if err != nil {
		return native.CommandFailed(err, argv)
	}
	if r.RC != 0 {
		return native.Fail(string(r.Stderr), "name", a.Name, "rc", int64(r.RC))
	}
	for _, f := range []string{file, file + ".pub"} {
		if err := os.Lchown(f, int(uid), int(gid)); err != nil {
			return native.Raise(native.AsOSError(err, f, false).Error())
		}
	}
	return nil
}

// errnoRepr is repr() of the exception that Python raises for a failed mkdir or chown.
func errnoRepr(no syscall.Errno) string {
	class := map[syscall.Errno]string{
		syscall.EACCES: "PermissionError", syscall.EPERM: "PermissionError", syscall.EEXIST: "FileExistsError",
		syscall.ENOENT: "FileNotFoundError", syscall.ENOTDIR: "NotADirectoryError",
	}[no]
	return cmp.Or(class, "OSError") + "(" + strconv.Itoa(int(no)) + ", " + value.Repr(value.Strerror(no)) + ")"
}
