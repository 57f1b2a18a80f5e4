package modules

import (
	"context"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"unicode/utf8"

	"volant/controller/project/compat"
	"volant/hostagent/hostenv"
	"volant/hostagent/modules/native"
	"volant/internal/filemode"
	"volant/internal/lazyregexp"
	"volant/internal/py"
	"volant/internal/py/pyregexp"
	"volant/internal/py/value"
)

type findArgs struct {
	Paths     []string `arg:"paths,required,elements=path,alias=name|path"`
	Patterns  []string `arg:"patterns,default=,alias=pattern"`
	Excludes  []string `arg:"excludes,alias=exclude"`
	Contains  *string  `arg:"contains"`
	WholeFile bool     `arg:"read_whole_file,default=no"`
	FileType  string   `arg:"file_type,default=file,choices=any|directory|file|link"`
	Age       *string  `arg:"age"`
	AgeStamp  string   `arg:"age_stamp,default=mtime,choices=atime|ctime|mtime"`
	Size      *string  `arg:"size"`
	Recurse   bool     `arg:"recurse,default=no"`
	Hidden    bool     `arg:"hidden,default=no"`
	Follow    bool     `arg:"follow,default=no"`
	Checksum  bool     `arg:"get_checksum,default=no"`
	Algorithm string   `arg:"checksum_algorithm,default=sha1,choices=md5|sha1|sha224|sha256|sha384|sha512,alias=checksum|checksum_algo"`
	UseRegex  bool     `arg:"use_regex,default=no"`
	Depth     *int64   `arg:"depth"`
	Mode      any      `arg:"mode,type=raw"`
	ExactMode bool     `arg:"exact_mode,default=yes"`
	Encoding  *string  `arg:"encoding"`
	Limit     *int64   `arg:"limit"`
}

// finding is one run of find.
type finding struct {
	*native.Call
	ctx                context.Context
	a                  *findArgs
	patterns, excludes []func(string) (bool, error)
	contains           *pyregexp.Regexp
	age, size          *int64
	now                float64
	files              *value.List
	looked             int64
	skipped            *value.Dict
}

// maxFound limits the files in a result. If there are more, the Python module runs
// instead, with its own limits.
const maxFound = 200_000

func find(ctx context.Context, c *native.Call, a *findArgs) (native.Result, error) {
	f := &finding{Call: c, ctx: ctx, a: a, files: value.ListOf(), skipped: value.NewDict(0)}
	if err := f.prepare(); err != nil {
		return nil, err
	}
	now := c.LocalNow()
	f.now = float64(now.UnixNano()) / 1e9
	msg, warned := "All paths examined", false
	for _, p := range a.Paths {
		if !native.IsDir(p) {
			why := "'" + p + "' is not a directory"
			f.skipped.Set(p, why)
			c.Warn("Skipped '%s' path due to this access issue: %s\n", p, why)
			warned = true
			continue
		}
		if err := f.walk(p, p, 0); err != nil && err != filepath.SkipAll {
			return nil, err
		}
		if f.full() {
			msg = "Limit of matches reached"
		}
	}
	if warned {
		msg = "Not all paths examined, check warnings for details"
	}
	return value.DictOf("files", f.files, "changed", false, "msg", msg, "matched", int64(len(f.files.Items)),
		"examined", f.looked, "skipped_paths", f.skipped), nil
}

var (
	agePattern  = lazyregexp.New(`^(-?[0-9]+)(s|m|h|d|w)?\n?$`)
	sizePattern = lazyregexp.New(`^(-?[0-9]+)(b|k|m|g|t)?\n?$`)
	ageUnits    = map[string]int64{"": 1, "s": 1, "m": 60, "h": 3600, "d": 86400, "w": 604800}
	sizeUnits   = map[string]int64{"": 1, "b": 1, "k": 1 << 10, "m": 1 << 20, "g": 1 << 30, "t": 1 << 40}
)

// amount reads a number with a unit, such as "2d" or "10m".
func amount(s *string, pattern *lazyregexp.Pattern, units map[string]int64, name string) (*int64, error) {
	if s == nil {
		return nil, nil
	}
	m := pattern.FindStringSubmatch(strings.ToLower(*s))
	if m == nil {
		return nil, native.Fail("failed to process "+name, name, *s)
	}
	n, err := strconv.ParseInt(m[1], 10, 64)
	unit := units[m[2]]
	if err != nil || n > math.MaxInt64/unit || n < -math.MaxInt64/unit {
		return nil, native.HandBack("a large number")
	}
	n *= unit
	return &n, nil
}

func (f *finding) prepare() error {
	a := f.a
	if a.Follow {
		return native.HandBack("links are followed")
	}
	for _, p := range a.Paths {
		if !strings.HasPrefix(p, "/") || strings.HasPrefix(p, "//") || strings.IndexByte(p, 0) >= 0 || !utf8.ValidString(p) {
			return native.HandBack("unsupported path")
		}
	}
	switch m := a.Mode.(type) {
	case string, nil:
	default:
		if value.Truth(m) {
			return native.Fail(fmt.Sprintf("argument 'mode' is not a string and conversion is not allowed, value is of type %s", value.TypeName(m)))
		}
	}
	if len(a.Patterns) == 0 {
		a.Patterns = []string{"*"}
		if a.UseRegex {
			a.Patterns = []string{".*"}
		}
		f.Params.Set("patterns", native.StringList(a.Patterns))
	}
	var err error
	if f.age, err = amount(a.Age, agePattern, ageUnits, "age"); err != nil {
		return err
	}
	if f.size, err = amount(a.Size, sizePattern, sizeUnits, "size"); err != nil {
		return err
	}
	if a.Limit != nil && *a.Limit <= 0 {
		return native.Fail(fmt.Sprintf("limit cannot be %d (use None for unlimited)", *a.Limit))
	}
	if f.patterns, err = f.matchers(a.Patterns); err != nil {
		return err
	}
	if f.excludes, err = f.matchers(a.Excludes); err != nil {
		return err
	}
	if a.Contains != nil {
		if a.Encoding != nil && *a.Encoding != "utf-8" && *a.Encoding != "utf8" {
			return native.HandBack("a custom encoding is set")
		}
		if f.contains, err = pyregexp.Compile(*a.Contains, 0); err != nil {
			return native.HandBack("regular expression: %v", err)
		}
	}
	if s, ok := a.Mode.(string); ok && s != "" {
		if _, ok := native.Octal(s); !ok {
			if _, err := filemode.Apply(0, f.EffectiveUmask(), s); err != nil {
				return native.HandBack("mode: %v", err)
			}
		}
	}
	if a.Checksum && a.Algorithm == "md5" && hostenv.FIPS() {
		return native.HandBack("md5 with FIPS mode on")
	}
	return nil
}

func (f *finding) matchers(patterns []string) ([]func(string) (bool, error), error) {
	var out []func(string) (bool, error)
	for _, p := range patterns {
		if !f.a.UseRegex {
			out = append(out, func(s string) (bool, error) { return py.Fnmatch(p, s), nil })
			continue
		}
		re, err := pyregexp.Compile(p, 0)
		if err != nil {
			return nil, native.HandBack("regular expression: %v", err)
		}
		out = append(out, func(s string) (bool, error) {
			m, err := re.Match(s)
			if err != nil {
				return false, native.HandBack("regular expression: %v", err)
			}
			return m != nil, nil
		})
	}
	return out, nil
}

func (f *finding) full() bool { return f.a.Limit != nil && int64(len(f.files.Items)) == *f.a.Limit }

// walk visits a directory in the order of Python's os.walk, parents first. The error
// SkipAll ends the search.
func (f *finding) walk(top, dir string, depth int) error {
	if err := f.ctx.Err(); err != nil {
		return err
	}
	if depth > maxWalk {
		return native.HandBack("directories are nested more than %d deep", maxWalk)
	}
	names, dirs, err := f.list(dir)
	if err != nil {
		return err
	}
	f.looked += int64(len(names))
	into := dirs
	for _, name := range names {
		path := cleanJoin(dir, name)
		if d := f.a.Depth; d != nil && *d != 0 {
			if int64(strings.Count(path, "/")-strings.Count(strings.TrimRight(top, "/")+"/", "/")+1) > *d {
				into = nil
				continue
			}
		}
		if strings.HasPrefix(name, ".") && !f.a.Hidden {
			continue
		}
		if err := f.look(path, name); err != nil {
			return err
		}
		if f.full() {
			break
		}
	}
	if !f.a.Recurse || f.full() {
		return filepath.SkipAll
	}
	for _, d := range into {
		path := py.Join(dir, d)
		if native.IsLink(path) {
			continue
		}
		if err := f.walk(top, path, depth+1); err != nil {
			return err
		}
	}
	return nil
}

// maxWalk limits how deep directories are searched.
const maxWalk = 1000

// list returns the names in a directory, and which of them are directories. Files come
// first, else in the order of the directory.
func (f *finding) list(dir string) (names, dirs []string, err error) {
	h, err := os.Open(dir)
	if err != nil {
		return nil, nil, f.unreadable(err, dir)
	}
	entries, err := h.ReadDir(-1)
	h.Close()
	if err != nil {
		return nil, nil, f.unreadable(err, dir)
	}
	for _, e := range entries {
		if !utf8.ValidString(e.Name()) {
			return nil, nil, native.HandBack("a file name is not UTF-8")
		}
		if e.IsDir() || e.Type()&os.ModeSymlink != 0 && native.IsDir(dir+"/"+e.Name()) {
			dirs = append(dirs, e.Name())
		} else {
			names = append(names, e.Name())
		}
	}
	return append(names, dirs...), dirs, nil
}

func (f *finding) unreadable(err error, dir string) error {
	e := native.AsOSError(err, dir, false)
	switch e.Errno {
	case syscall.EPERM, syscall.EACCES, syscall.ENOENT:
		f.skipped.Set(dir, e.Error())
		return nil
	}
	return native.HandBack("reading %s: %v", dir, err)
}

// cleanJoin is Python's normpath(join(dir, name)).
func cleanJoin(dir, name string) string { return filepath.Clean(dir + "/" + name) }

// look adds one file or directory to the result if it matches.
func (f *finding) look(path, name string) error {
	var st syscall.Stat_t
	if err := syscall.Lstat(path, &st); err != nil {
		return native.HandBack("reading %s: %v", path, err)
	}
	kind := st.Mode & syscall.S_IFMT
	switch f.a.FileType {
	case "directory":
		if kind != syscall.S_IFDIR {
			return nil
		}
	case "file":
		if kind != syscall.S_IFREG {
			return nil
		}
	case "link":
		if kind != syscall.S_IFLNK {
			return nil
		}
	}
	wanted, err := f.named(name)
	if err != nil || !wanted || !f.aged(path, &st) || !f.moded(&st) {
		return err
	}
	if kind == syscall.S_IFREG && (f.a.FileType == "any" || f.a.FileType == "file") {
		if n := f.size; n != nil && (*n >= 0 && st.Size < *n || *n < 0 && st.Size > -*n) {
			return nil
		}
	}
	if f.a.FileType == "file" {
		if ok, err := f.contentOK(path); err != nil || !ok {
			return err
		}
	}
	if len(f.files.Items) >= maxFound {
		return native.HandBack("more than %d files", maxFound)
	}
	d := f.info(path, &st)
	if f.a.Checksum && kind == syscall.S_IFREG && (f.a.FileType == "any" || f.a.FileType == "file") {
		sum, err := native.Digest(f.ctx, path, f.a.Algorithm)
		if err != nil {
			return native.HandBack("reading %s: %v", path, err)
		}
		d.Set("checksum", sum)
	}
	f.files.Items = append(f.files.Items, d)
	return nil
}

func (f *finding) named(name string) (bool, error) {
	for _, p := range f.patterns {
		ok, err := p(name)
		if err != nil {
			return false, err
		}
		if !ok {
			continue
		}
		for _, x := range f.excludes {
			if out, err := x(name); err != nil || out {
				return false, err
			}
		}
		return true, nil
	}
	return false, nil
}

func (f *finding) aged(path string, st *syscall.Stat_t) bool {
	if f.age == nil {
		return true
	}
	times := native.FileTimes(path, st)
	stamp := times.Mtime
	switch f.a.AgeStamp {
	case "atime":
		stamp = times.Atime
	case "ctime":
		stamp = times.Ctime
	}
	age := f.now - seconds(stamp)
	if *f.age >= 0 {
		return age >= float64(*f.age)
	}
	return age <= float64(-*f.age)
}

func (f *finding) moded(st *syscall.Stat_t) bool {
	s, _ := f.a.Mode.(string)
	if s == "" {
		return true
	}
	var want uint32
	if n, ok := native.Octal(s); ok {
		want = uint32(n) & 0o7777
	} else {
		m, _ := filemode.Apply(0, f.EffectiveUmask(), s) // it was parsed before, without an error
		want = m & 0o7777
	}
	if f.a.ExactMode {
		return st.Mode&0o7777 == want
	}
	return st.Mode&want != 0
}

// contentOK reports whether a file contains the pattern: at the start of a line, or
// anywhere with read_whole_file.
func (f *finding) contentOK(path string) (bool, error) {
	if f.contains == nil {
		return true, nil
	}
	b, err := f.ReadEdited(path)
	if h, ok := err.(*native.HandBackError); ok { //nolint:errorlint // made right there
		return false, h
	}
	if err != nil {
		return false, nil
	}
	if !utf8.Valid(b) {
		return false, native.HandBack("a file is not UTF-8")
	}
	text := strings.ReplaceAll(strings.ReplaceAll(string(b), "\r\n", "\n"), "\r", "\n")
	if f.a.WholeFile {
		m, err := f.contains.Search(text)
		if err != nil {
			return false, native.HandBack("regular expression: %v", err)
		}
		return m != nil, nil
	}
	for line := range strings.Lines(text) {
		m, err := f.contains.Match(line)
		if err != nil {
			return false, native.HandBack("regular expression: %v", err)
		}
		if m != nil {
			return true, nil
		}
	}
	return false, nil
}

// info is what the result says of an entry.
func (f *finding) info(path string, st *syscall.Stat_t) *value.Dict {
	group, _ := native.Groups.Name(st.Gid)
	owner, _ := native.Users.Name(st.Uid)
	all := statDict(path, st, native.FileTimes(path, st))
	d := value.NewDict(all.Len())
	for k, v := range all.All() { // in the Python module's order, which the labels of a loop show
		if k == any("exists") {
			continue
		}
		d.Set(k, v)
		if k == any("ctime") {
			d.Set("gr_name", group)
			d.Set("pw_name", owner)
		}
	}
	if f.Has(compat.DiskUsageBytes) {
		addBlocks(f.Env, d, st)
	}
	return d
}
