package native

import (
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"volant/hostagent/selinux"
	"volant/hostagent/undo/resource"
	"volant/internal/argspec"
	"volant/internal/mounts"
	"volant/internal/py/value"
)

// label holds the user, role, type and level of an SELinux label. A nil part is left as it is.
type label [4]any

func parseLabel(text string) (l label) {
	if text != "" {
		for i, part := range strings.SplitN(text, ":", len(l)) {
			l[i] = part
		}
	}
	return l
}

// parts leaves out the level where the policy has none.
func (l label) parts() []any {
	if l[3] == nil {
		return l[:3]
	}
	return l[:]
}

func (l label) String() string {
	var texts []string
	for _, part := range l.parts() {
		texts = append(texts, value.Str(part))
	}
	return strings.Join(texts, ":")
}

// labeled reports whether SELinux is enabled. It checks once for each module.
func (c *Call) labeled() bool {
	if c.selinux == nil {
		c.selinux = new(selinux.Enabled())
	}
	return *c.selinux
}

// onlyKnownLabels hands back a module that works on files if Python may see other labels.
func (c *Call) onlyKnownLabels(spec *argspec.Spec) error {
	for i := range spec.Options {
		switch spec.Options[i].Name {
		case "path", "dest", "cron_file", "sysctl_file":
			if c.CannotHandBack() || !c.labeled() {
				return nil
			}
			if why := selinux.Unsupported(); why != "" {
				return HandBack("%s", why)
			}
			return nil
		}
	}
	return nil
}

// currentLabel is selinux_context.
func (c *Call) currentLabel(path string) (label, error) {
	if !c.labeled() {
		return label{}, nil
	}
	text, err := selinux.Label(c.AbsPath(path))
	if err != nil {
		return label{}, FailBecause(AsOSError(err, "", false), "Failed to retrieve selinux context.", "path", path)
	}
	return parseLabel(text), nil
}

// LabelParts returns the parts of a file's SELinux label, which are None without SELinux.
func (c *Call) LabelParts(path string) (*value.List, error) {
	l, err := c.currentLabel(path)
	return value.ListOf(l.parts()...), err
}

var fileContexts Memo[*selinux.Contexts]

// defaultLabel is selinux_default_context. It is often needed after the first change, when it is
// too late to hand back, so libselinux answers what package selinux cannot.
func (c *Call) defaultLabel(path string) (label, error) {
	if !c.labeled() {
		return label{}, nil
	}
	text, err := c.lookUpLabel(path)
	if err == nil {
		return parseLabel(text), nil
	}
	answers, askErr := selinux.AskLibrary(c.Python, c.Cwd, path)
	if askErr != nil {
		return label{}, Fail("Failed to find the default SELinux context: "+err.Error()+"; "+askErr.Error(), "path", path)
	}
	return parseLabel(answers[0]), nil
}

// lookUpLabel is matchpathcon, which resolves the path only if it exists.
func (c *Call) lookUpLabel(path string) (string, error) {
	base, err := selinux.Locate(selinux.ConfigDir)
	if err != nil {
		return "", err
	}
	contexts, err := fileContexts.Get(Identities(selinux.Sources(base)), func() (*selinux.Contexts, error) { return selinux.Load(base) })
	if err != nil {
		return "", err
	}
	if Exists(c.AbsPath(path)) {
		path = Realpath(c.AbsPath(path))
	}
	text, err := contexts.Lookup(path)
	if text == "" {
		return "", err
	}
	return selinux.Canonical(text), nil
}

// wantedLabel is the label that the arguments ask for, with _default resolved for path.
func (c *Call) wantedLabel(f *FileCommon, path string) (label, error) {
	want := label{Opt(f.SEUser), Opt(f.SERole), Opt(f.SEType), Opt(f.SELevel)}
	if !slices.Contains(want[:], "_default") {
		return want, nil
	}
	def, err := c.defaultLabel(path)
	for i := range want {
		if want[i] == "_default" {
			want[i] = def[i]
		}
	}
	return want, err
}

// SetDefaultLabel is set_default_selinux_context.
func (c *Call) SetDefaultLabel(path string) error {
	want, err := c.defaultLabel(path)
	if err == nil {
		_, err = c.setLabel(path, want, false, nil)
	}
	return err
}

// setLabel is set_context_if_different.
func (c *Call) setLabel(path string, want label, changed bool, diff *value.Dict) (bool, error) {
	if !c.labeled() {
		return changed, nil
	}
	if c.absentInCheck(path) {
		return true, nil
	}
	have, err := c.currentLabel(path)
	if err != nil {
		return changed, err
	}
	next, size := have, len(have.parts())
	for i, part := range want[:size] {
		if part != nil {
			next[i] = part
		}
	}
	if point := c.specialMount(path); point != "" {
		if next, err = c.currentLabel(point); err != nil {
			return changed, err
		}
	}
	if next == have {
		return changed, nil
	}
	before, after := value.ListOf(have.parts()...), value.ListOf(next.parts()...)
	Note(diff, "secontext", before, after)
	if c.Check {
		return true, nil
	}
	if err := c.Act(resource.Attributes(path)); err != nil {
		return changed, err
	}
	if err := selinux.SetLabel(c.AbsPath(path), next.String()); err != nil {
		return changed, Fail("invalid selinux context: "+AsOSError(err, "", false).Error(), "path", path,
			"new_context", after, "cur_context", before, "input_was", value.ListOf(slices.Clone(want[:size])...))
	}
	return true, nil
}

// specialMount returns the mount point of path if all files there take the label of the mount
// point, and otherwise an empty string.
func (c *Call) specialMount(path string) string {
	kinds := c.SpecialFS
	if kinds == nil {
		kinds = value.Strings("fuse", "nfs", "vboxsf", "ramfs", "9p", "vfat")
	}
	resolved := ""
	for _, m := range mounts.All() {
		if !slices.ContainsFunc(kinds.Items, func(kind any) bool { return strings.Contains(m.Type, value.Str(kind)) }) {
			continue
		}
		if resolved == "" {
			resolved = Realpath(c.AbsPath(c.ArgEnv().ExpandPath(path)))
		}
		// ansible-core does not decode /proc/mounts, so it finds no mount point that is escaped there.
		if strings.HasPrefix(resolved, m.Point) && !strings.ContainsAny(m.Point, " \t\n\\") && mountPointOf(resolved) == m.Point {
			return m.Point
		}
	}
	return ""
}

// mountPointOf is find_mount_point for a resolved path.
func mountPointOf(path string) string {
	for ; path != "/"; path = filepath.Dir(path) {
		var st, parent syscall.Stat_t
		if syscall.Lstat(path, &st) == nil && syscall.Lstat(filepath.Dir(path), &parent) == nil && st.Dev != parent.Dev {
			break
		}
	}
	return path
}
