package lfs

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"volant/internal/testkit/gittest"
)

// git itself says which files the attributes assign to Git LFS.
func TestPointersAreFoundWhereGitWouldFilter(t *testing.T) {
	pointer := Signature + "\noid sha256:" + strings.Repeat("a", 64) + "\nsize 100000\n"
	for _, c := range []struct{ top, inner, file string }{
		{"*.bin filter=lfs diff=lfs merge=lfs -text", "", "a/b/app.bin"},
		{"*.bin filter=lfs", "", "a/example.txt"},
		{"# *.bin filter=lfs", "", "a/app.bin"},
		{"*.bin filter=lfs", "app.bin -filter", "a/app.bin"},
		{"*.bin filter=lfs\na/*.bin !filter", "", "a/app.bin"},
		{"", "/app.bin filter=lfs", "a/app.bin"},
		{"", "/app.bin filter=lfs", "a/b/app.bin"},
		{"a/** filter=lfs", "", "a/b/c/app"},
		{"a/* filter=lfs", "", "a/b/app"},
		{"**/b/*.[!t]* filter=lfs", "", "a/b/app.bin"},
		{"my[[:space:]]app filter=lfs", "", "a/my app"},
		{`"my app" filter=lfs`, "", "a/my app"},
		{"*.bin filter=other", "", "a/app.bin"},
	} {
		g := gittest.New(t)
		for name, text := range map[string]string{".gitattributes": c.top, "a/.gitattributes": c.inner, c.file: pointer, "a/real.bin": "content"} {
			path := filepath.Join(g.Dir, name)
			if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(text), 0o600)); err != nil {
				t.Fatal(err)
			}
		}
		want := strings.HasSuffix(g.Git("check-attr", "filter", c.file), ": lfs")
		for name, err := range map[string]error{
			"CheckFile": CheckFile(filepath.Join(g.Dir, c.file)), "Find": Find(g.Dir), "Find in a subdirectory": Find(filepath.Join(g.Dir, "a")),
		} {
			if (err != nil) != want {
				t.Errorf("%+v: %s returned %v, want an error: %t", c, name, err, want)
			}
		}
	}
}
