package modules

import (
	"bytes"
	"context"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"volant/hostagent/modules/native"
	"volant/internal/lazyregexp"
	"volant/internal/py"
	"volant/internal/py/shlex"
	"volant/internal/py/value"
)

type unarchiveArgs struct {
	Src       string   `arg:"src,required,type=path"`
	Dest      string   `arg:"dest,required,type=path"`
	RemoteSrc bool     `arg:"remote_src,default=no"`
	Creates   *string  `arg:"creates,type=path"`
	ListFiles bool     `arg:"list_files,default=no"`
	KeepNewer bool     `arg:"keep_newer,default=no"`
	Exclude   []string `arg:"exclude,default="`
	Include   []string `arg:"include,default="`
	ExtraOpts []string `arg:"extra_opts,default="`
	Validate  bool     `arg:"validate_certs,default=yes"`
	Buffer    int64    `arg:"io_buffer_size,default=65536"`
	Copy      bool     `arg:"copy,default=yes"`
	Decrypt   bool     `arg:"decrypt,default=yes"`
	native.FileCommon
}

// tarKind is a kind of archive that tar unpacks: the Python module's name for
// it, tar's option, and how a file of it begins.
type tarKind struct {
	handler, option string
	magic           []byte
	at              int
}

// What is not gzip is TarArchive to the Python module: tar finds out by itself.
var tarKinds = []tarKind{
	{"TgzArchive", "-z", []byte{0x1f, 0x8b}, 0},
	{"TarArchive", "", []byte("ustar"), 257},
	{"TarArchive", "", []byte("BZh"), 0},
	{"TarArchive", "", []byte{0xfd, '7', 'z', 'X', 'Z', 0}, 0},
	{"TarArchive", "", []byte{0x28, 0xb5, 0x2f, 0xfd}, 0},
}

// tarball is an archive at work.
type tarball struct {
	*native.Call
	ctx  context.Context
	a    *unarchiveArgs
	kind tarKind
	bin  string
	src  string
	env  []string
	ours []string // exclude, without the slashes at the end
}

// unarchive is the unarchive module for archives of tar, which tar compares
// and unpacks; zip is left to the Python module.
func unarchive(ctx context.Context, c *native.Call, a *unarchiveArgs) (native.Result, error) {
	t := &tarball{Call: c, ctx: ctx, a: a}
	if err := t.look(); err != nil {
		return nil, err
	}
	if c.Check {
		return nil, &native.Skip{Msg: "remote module (" + c.Name + ") does not support check mode when using gtar"}
	}
	files, err := t.list()
	if err != nil {
		return nil, err
	}
	same, err := t.same()
	if err != nil {
		return nil, err
	}
	res := value.DictOf("handler", t.kind.handler, "dest", a.Dest, "src", t.src, "changed", !same)
	if !same {
		if err := t.unpack(res, files); err != nil {
			return nil, err
		}
	}
	changed, err := t.attributes(files, !same)
	if err != nil {
		return nil, err
	}
	res.Set("changed", changed)
	if a.ListFiles {
		l := value.ListOf()
		for _, f := range files {
			l.Items = append(l.Items, f)
		}
		res.Set("files", l)
	}
	return res, nil
}

// look sees what the archive is.
func (t *tarball) look() error {
	a := t.a
	if !filepath.IsAbs(a.Dest) || filepath.Clean(a.Dest) != strings.TrimRight(a.Dest, "/") && a.Dest != "/" {
		return native.HandBack("unsupported dest")
	}
	if err := usableMode(a.Mode); err != nil {
		return err
	}
	var st syscall.Stat_t
	err := syscall.Stat(t.AbsPath(a.Src), &st)
	switch {
	case err != nil && !a.RemoteSrc:
		return native.Fail("Source '" + a.Src + "' failed to transfer")
	case err != nil && strings.Contains(a.Src, "://"):
		return native.HandBack("the archive must be downloaded")
	case err != nil:
		return native.Fail("Source '" + a.Src + "' does not exist")
	case syscall.Access(t.AbsPath(a.Src), 4) != nil:
		return native.Fail("Source '" + a.Src + "' not readable")
	}
	t.src = filepath.Clean(t.AbsPath(a.Src))
	switch {
	case st.Size == 0:
		return native.Fail("Invalid archive '" + t.src + "', the file is 0 bytes")
	case !native.IsDir(a.Dest):
		return native.Fail("Destination '" + a.Dest + "' is not a directory")
	case syscall.Access(a.Dest, 1) != nil:
		return native.HandBack("dest is not accessible")
	}
	f, err := os.Open(t.src)
	if err != nil {
		return native.HandBack("reading the archive: %v", err)
	}
	defer f.Close()
	head := make([]byte, 512)
	n, _ := io.ReadFull(f, head)
	at := slices.IndexFunc(tarKinds, func(k tarKind) bool { return n >= k.at && bytes.HasPrefix(head[k.at:n], k.magic) })
	if at < 0 {
		return native.HandBack("not a tar archive")
	}
	t.kind = tarKinds[at]
	return t.tool()
}

// tool finds GNU tar.
func (t *tarball) tool() error {
	ok := false
	if t.bin, ok = t.BinPath("gtar"); !ok {
		if t.bin, ok = t.BinPath("tar"); !ok {
			return native.HandBack("tar was not found")
		}
	}
	r, err := t.Run(t.ctx, &native.Command{Argv: []string{t.bin, "--version"}, Reads: true})
	if err != nil || !bytes.HasPrefix(r.Stdout, []byte("tar")) || !bytes.Contains(r.Stdout, []byte("GNU")) {
		return native.HandBack("tar is not GNU tar")
	}
	l := t.Parsable(t.ctx)
	t.env = []string{"LANG=" + l, "LC_ALL=" + l, "LC_MESSAGES=" + l, "LANGUAGE=" + l}
	for _, e := range t.a.Exclude {
		t.ours = append(t.ours, strings.TrimRight(e, "/"))
	}
	return nil
}

// words is tar's command line for an operation.
func (t *tarball) words(op string) []string {
	a := t.a
	w := []string{t.bin, op, "-C", t.dest()}
	if t.kind.option != "" {
		w = append(w, t.kind.option)
	}
	if len(a.ExtraOpts) > 0 {
		w = append(append(w, "--show-transformed-names"), a.ExtraOpts...)
	}
	if op != "--list" {
		if native.Deref(a.Owner) != "" {
			w = append(w, "--owner="+shlex.Quote(*a.Owner))
		}
		if native.Deref(a.Group) != "" {
			w = append(w, "--group="+shlex.Quote(*a.Group))
		}
		if a.KeepNewer {
			w = append(w, "--keep-newer-files")
		}
	}
	for _, e := range t.ours {
		w = append(w, "--exclude="+e)
	}
	return append(append(w, "-f", t.src), a.Include...)
}

func (t *tarball) dest() string { return filepath.Clean(t.a.Dest) }

func (t *tarball) tar(op string) (*native.Ran, []string, error) {
	argv := t.words(op)
	r, err := t.Run(t.ctx, &native.Command{
		Argv: argv, Dir: t.dest(), Env: t.env, Reads: op != "--extract" && len(t.a.ExtraOpts) == 0, Changes: t.otherChanges(),
	})
	if err != nil {
		return nil, nil, native.CommandFailed(err, argv)
	}
	return r, argv, nil
}

// list is the names in the archive, without those that are excluded.
func (t *tarball) list() ([]string, error) {
	r, _, err := t.tar("--list")
	if err != nil {
		return nil, err
	}
	if r.RC != 0 || bytes.IndexByte(r.Stdout, '\\') >= 0 {
		return nil, native.HandBack("unexpected archive listing from tar")
	}
	var out []string
	for _, name := range py.SplitLines(string(r.Stdout), false) {
		name = strings.TrimPrefix(name, "/")
		if !slices.ContainsFunc(t.ours, func(e string) bool { return py.Fnmatch(e, name) }) {
			out = append(out, name)
		}
	}
	if len(out) == 0 {
		return nil, native.HandBack("there are no files in the archive")
	}
	return out, nil
}

var (
	tarEmpty   = lazyregexp.New(`: : Warning: Cannot stat: No such file or directory$`)
	tarDiffers = lazyregexp.New(`: (Mod time differs|Warning: Cannot stat: No such file or directory|Symlink differs|Contents differ|Size differs)$|: Invalid (owner|group)`)
)

// same has tar compare the archive with what is there; what the task sets
// itself does not count.
func (t *tarball) same() (bool, error) {
	r, _, err := t.tar("--diff")
	if err != nil {
		return false, err
	}
	root := os.Getuid() == 0
	for _, l := range append(py.SplitLines(string(r.Stdout), false), py.SplitLines(string(r.Stderr), false)...) {
		switch {
		case tarEmpty.MatchString(l):
		case root && native.Deref(t.a.Owner) == "" && strings.HasSuffix(l, ": Uid differs"),
			root && native.Deref(t.a.Group) == "" && strings.HasSuffix(l, ": Gid differs"),
			!value.Truth(t.a.Mode) && strings.HasSuffix(l, ": Mode differs"), tarDiffers.MatchString(l):
			return false, nil
		}
	}
	return true, nil
}

func (t *tarball) unpack(res native.Result, files []string) error {
	if err := t.describe(files); err != nil {
		return err
	}
	r, argv, err := t.tar("--extract")
	if err != nil {
		return err
	}
	cmd := value.ListOf()
	for _, w := range argv {
		cmd.Items = append(cmd.Items, w)
	}
	got := value.DictOf("cmd", cmd, "rc", int64(r.RC), "out", string(r.Stdout), "err", string(r.Stderr))
	if r.RC != 0 {
		return native.Fail("failed to unpack "+t.src+" to "+t.a.Dest, "handler", t.kind.handler, "dest", t.a.Dest, "src", t.src, "extract_results", got)
	}
	res.Set("extract_results", got)
	return nil
}

// attributes gives what came out of the archive, and the top folders, the
// attributes asked for.
func (t *tarball) attributes(files []string, changed bool) (bool, error) {
	at := t.CommonArgs(&t.a.FileCommon, t.a.Dest, false)
	var tops []string
	var err error
	for _, f := range files {
		at.Path = py.Join(t.dest(), f)
		if changed, err = t.SetAttrs(t.ctx, at, changed, nil); err != nil {
			return changed, err
		}
		if top, _, ok := strings.Cut(f, "/"); ok && !slices.Contains(tops, top) {
			tops = append(tops, top)
		}
	}
	for _, f := range tops {
		at.Path = t.a.Dest + "/" + f
		if changed, err = t.SetAttrs(t.ctx, at, changed, nil); err != nil {
			return changed, err
		}
	}
	return changed, nil
}
