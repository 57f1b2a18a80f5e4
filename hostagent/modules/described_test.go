package modules

import (
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"volant/hostagent/modules/native"
	"volant/hostagent/undo/files"
	"volant/hostagent/undo/resource"
	"volant/wire"
)

// runsAnything are the modules that may run a program without describing what it does.
var runsAnything = set("apt apt_repository command debconf dnf dnf5 git pip raw service shell sysvinit unarchive uri")

// ownsFiles are the kinds of change that stand for files of the system.
var ownsFiles = []wire.ChangeKind{
	wire.ChangeUnit, wire.ChangeRestart, wire.ChangeReload, wire.ChangeHostname, wire.ChangeCrontab, wire.ChangeUser, wire.ChangeGroup,
	wire.ChangePackage, wire.ChangeMount,
}

// audit compares what a module changes in a directory with what it describes.
type audit struct {
	ctx     context.Context
	dir     string
	before  map[string]resource.State
	inodes  map[string]uint64
	changes []resource.Change
	saved   map[string]resource.State // when they were first described
}

func newAudit(ctx context.Context, dir string) *audit {
	a := &audit{ctx: ctx, dir: native.Realpath(dir), inodes: map[string]uint64{}, saved: map[string]resource.State{}}
	a.before = a.read(a.dir, true)
	for path := range a.before {
		var st syscall.Stat_t
		if syscall.Lstat(path, &st) == nil && st.Mode&syscall.S_IFMT != syscall.S_IFDIR {
			a.inodes[path] = st.Ino
		}
	}
	return a
}

func (a *audit) read(top string, tree bool) map[string]resource.State {
	paths, states := []string{top}, map[string]resource.State{}
	if tree {
		paths, _ = files.Walk(top, 1<<20)
	}
	for _, path := range paths {
		states[path], _ = files.Kind{}.Read(a.ctx, path, nil)
	}
	return states
}

func (a *audit) describe(c resource.Change) {
	a.changes = append(a.changes, c)
	if c.Kind != wire.ChangeFile {
		return
	}
	for path, state := range a.read(c.Name, c.Tree) {
		if _, ok := a.saved[path]; !ok {
			a.saved[path] = state
		}
	}
}

// covers reports whether a file was described, and not just its metadata if content is true.
func (a *audit) covers(path string, content bool) bool {
	return slices.ContainsFunc(a.changes, func(c resource.Change) bool {
		same := c.Name == path || a.inodes[path] != 0 && a.inodes[path] == a.inodes[c.Name]
		return c.Kind == wire.ChangeFile && (same || c.Tree && strings.HasPrefix(path, c.Name+"/")) && (!content || !c.Metadata)
	})
}

// findings lists what undo would miss. staged is a file that the module may consume, and system are
// the lines of sandboxState that changed.
func (a *audit) findings(module, staged string, system []string) (found []string) {
	owned := false
	for _, c := range a.changes {
		switch {
		case c.Kind == wire.ChangeProgram && !c.Described && runsAnything[module]:
			return nil
		case c.Kind == wire.ChangeProgram && !c.Described:
			found = append(found, "ran "+c.Name+" without describing what it changes")
		case c.Kind == wire.ChangeFile && !filepath.IsAbs(c.Name):
			found = append(found, "described the relative path "+c.Name)
		}
		// The stand-ins for init systems keep in other files what the real ones keep in links. e2e/undo covers those.
		owned = owned || slices.Contains(ownsFiles, c.Kind) || c.Tree && strings.HasPrefix(c.Name, "/etc/systemd/")
	}
	if owned {
		return found
	}
	after := a.read(a.dir, true)
	paths := maps.Clone(after)
	maps.Copy(paths, a.before)
	for _, path := range slices.Sorted(maps.Keys(paths)) {
		was, is := a.before[path], after[path]
		content := files.Mode(was)&syscall.S_IFMT != files.Mode(is)&syscall.S_IFMT ||
			files.Mode(was)&syscall.S_IFMT == syscall.S_IFREG && !was.Shallow && !is.Shallow && !files.SameContent(was, is)
		switch saved, ok := a.saved[path]; {
		case was.Equal(is) || path == staged:
		case !a.covers(path, content):
			found = append(found, fmt.Sprintf("changed %s (%q to %q) without describing it", path, was.Summary, is.Summary))
		case ok && !saved.Equal(was):
			found = append(found, "described "+path+" after changing it")
		}
	}
	for _, line := range system {
		path, _, _ := strings.Cut(line, " ")
		if !native.IsDir(path) && !a.covers(path, false) && !strings.Contains(path, ".PID.TIME~") {
			found = append(found, "changed "+path+" without describing it")
		}
	}
	return found
}

// audited starts an audit of the next native run. Its result checks it.
func (r *caseRun) audited(t *testing.T) (check func()) {
	t.Helper()
	a, staged := newAudit(t.Context(), r.dir), ""
	src, _ := r.args.Str("src")
	if r.module == "copy" && !r.args.Bool("remote_src") {
		staged = files.Resolve((&native.Env{Cwd: r.dir}).AbsPath(src))
	}
	system := func() []string {
		if r.box == nil {
			return nil
		}
		return sandboxState(r.box, t)
	}
	before := system()
	r.describe = a.describe
	return func() {
		t.Helper()
		r.describe = nil
		changed := slices.DeleteFunc(system(), func(line string) bool { return slices.Contains(before, line) })
		for _, finding := range a.findings(r.module, staged, changed) {
			t.Errorf("the module %s", finding)
		}
	}
}

func TestAuditFindsUndescribedChanges(t *testing.T) {
	for name, c := range map[string]struct {
		first, last func(string) resource.Change
		want        string
	}{
		"described":     {first: resource.File},
		"not described": {want: "without describing it"},
		"metadata only": {first: resource.Attributes, want: "without describing it"},
		"too late":      {last: resource.File, want: "after changing it"},
		"program":       {first: resource.Program, want: "without describing what it changes"},
	} {
		dir := native.Realpath(t.TempDir())
		mkfile("f", "old", 0o644)(t, dir)
		a := newAudit(t.Context(), dir)
		if c.first != nil {
			a.describe(c.first(dir + "/f"))
		}
		must(t, os.WriteFile(dir+"/f", []byte("new"), 0o600))
		if c.last != nil {
			a.describe(c.last(dir + "/f"))
		}
		if got := strings.Join(a.findings("file", "", nil), "; "); !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
