package py

import (
	"testing"

	"github.com/google/go-cmp/cmp"
)

// TestPathsMatchPython expects the results of os.path.
func TestPathsMatchPython(t *testing.T) {
	got := [][]string{}
	for _, p := range []string{"/etc/nginx/site.conf", "//x", "/", "a", "", "a/", ".bashrc", "/a.b/c", "x.tar.gz", "..x", "a.", "/x//y"} {
		got = append(got, []string{p, Dirname(p), Ext(p), Join("/base", p), Join(p, "z")})
	}
	if diff := cmp.Diff([][]string{
		{"/etc/nginx/site.conf", "/etc/nginx", ".conf", "/etc/nginx/site.conf", "/etc/nginx/site.conf/z"},
		{"//x", "//", "", "//x", "//x/z"},
		{"/", "/", "", "/", "/z"},
		{"a", "", "", "/base/a", "a/z"},
		{"", "", "", "/base/", "z"},
		{"a/", "a", "", "/base/a/", "a/z"},
		{".bashrc", "", "", "/base/.bashrc", ".bashrc/z"},
		{"/a.b/c", "/a.b", "", "/a.b/c", "/a.b/c/z"},
		{"x.tar.gz", "", ".gz", "/base/x.tar.gz", "x.tar.gz/z"},
		{"..x", "", "", "/base/..x", "..x/z"},
		{"a.", "", ".", "/base/a.", "a./z"},
		{"/x//y", "/x", "", "/x//y", "/x//y/z"},
	}, got); diff != "" {
		t.Error(diff)
	}
}

// TestExpandMatchesPython expects the results of os.path.expandvars and expanduser.
func TestExpandMatchesPython(t *testing.T) {
	env := func(name string) (string, bool) { return "<" + name + ">", name == "HOME" || name == "a b" }
	home := func(user string) (string, bool) {
		return map[string]string{"": "/root/", "slash": "/"}[user], user != "none"
	}
	for in, want := range map[string]string{
		"$HOME/x": "<HOME>/x", "${HOME}x": "<HOME>x", "$HOMEx": "$HOMEx", "${a b}": "<a b>", "${HOME": "${HOME", "$": "$", "$$HOME": "$<HOME>", "a": "a",
	} {
		if got := ExpandVars(in, env); got != want {
			t.Errorf("%s: %s", in, got)
		}
	}
	for in, want := range map[string]string{"~": "/root", "~/x": "/root/x", "~slash": "/", "~slash/x": "/x", "~none/x": "~none/x", "a~": "a~"} {
		if got := ExpandUser(in, home); got != want {
			t.Errorf("%s: %s", in, got)
		}
	}
}

func TestIntMatchesPython(t *testing.T) {
	for in, want := range map[string]int64{"12": 12, " -1_000\n": -1000, "+5": 5, "007": 7} {
		if got, ok := Int(in, 10); got != want || !ok {
			t.Errorf("%q: %d, %v", in, got, ok)
		}
	}
	for _, in := range []string{"", "-", "1__0", "_1", "1_", "+-1", "0x1", "1.0", "99999999999999999999", "1 0"} {
		if got, ok := Int(in, 10); ok {
			t.Errorf("%q: %d", in, got)
		}
	}
	if got, ok := Int("755", 8); got != 0o755 || !ok {
		t.Errorf("%o", got)
	}
}
