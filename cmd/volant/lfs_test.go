package main

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"volant/internal/testkit/gittest"
)

func TestNoTaskUsesAnLFSPointer(t *testing.T) {
	g, out := gittest.New(t), t.TempDir()
	t.Setenv("HOME", t.TempDir())
	volant := func(args ...string) (string, int) {
		cmd := exec.CommandContext(t.Context(), os.Args[0], args...)
		text, _ := cmd.CombinedOutput() // the code is returned
		return string(text), cmd.ProcessState.ExitCode()
	}
	pointer := "version https://git-lfs.github.com/spec/v1\noid sha256:" + strings.Repeat("a", 64) + "\nsize 9\n"
	for name, text := range map[string]string{".gitattributes": "*.bin filter=lfs\n", "app.bin": pointer, "example.txt": pointer} {
		if err := os.WriteFile(filepath.Join(g.Dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for _, c := range []struct {
		module, args string
		refused      bool
	}{
		{"copy", "src=DIR/app.bin", true},
		{"copy", "src=DIR/", true},
		{"template", "src=DIR/app.bin", true},
		{"copy", `content="{{ lookup('file', 'DIR/app.bin') }}"`, true},
		{"copy", "src=DIR/example.txt", false},
	} {
		args := strings.ReplaceAll(c.args, "DIR", g.Dir) + " dest=" + filepath.Join(t.TempDir(), "dest")
		text, code := volant("adhoc", "localhost", "-m", c.module, "-a", args)
		if (code != 0) != c.refused || strings.Contains(text, "app.bin is a Git LFS pointer") != c.refused {
			t.Errorf("%+v: got code %d and:\n%s", c, code, text)
		}
	}

	g.Git("add", ".")
	g.Commit("")
	t.Setenv("GIT_CONFIG_NOSYSTEM", "1") // as without git-lfs
	text, code := volant("pull", "-U", "file://"+g.Dir, "-d", filepath.Join(out, "checkout"), "site.yml")
	if code == 0 || !strings.Contains(text, "app.bin is a Git LFS pointer") {
		t.Errorf("expected pull to refuse the checkout, got code %d and:\n%s", code, text)
	}
}

func TestServeCheckNamesPointersAndPushesWithoutASync(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{
		"server.yml":                           "projects: {shop: {git: /srv/shop.git}, polled: {git: /srv/polled.git, poll: 1m}}\n",
		"projects/shop/current/volant.yml":     "jobs: {site: {playbook: site.yml, push: main}}\n",
		"projects/shop/current/site.yml":       "- hosts: all\n",
		"projects/shop/current/.gitattributes": "*.bin filter=lfs\n",
		"projects/shop/current/app.bin":        "version https://git-lfs.github.com/spec/v1\noid sha256:a\nsize 9\n",
	} {
		path := filepath.Join(dir, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(text), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	out, _ := called(t, "serve", "check", filepath.Join(dir, "server.yml"))
	if !strings.Contains(out, "shop does not run: app.bin is a Git LFS pointer") || strings.Count(out, "is fetched every minute") != 1 {
		t.Errorf("expected both warnings for shop, got:\n%s", out)
	}
}

func TestServeCheckOfADirectoryProject(t *testing.T) {
	dir := t.TempDir()
	put := func(name, text string) {
		path := filepath.Join(dir, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(text), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	put("server.yml", "projects: {shop: {path: shop}}\n")
	put("shop/site.yml", "- hosts: all\n")
	put("shop/volant.yml", `jobs:
  site: {playbook: site.yml, converge: true, prompts: {db_password: {default: a}}, schedules: [{every: 1h, vars: {db_password: b}}]}
`)
	expect := func(want string, succeeds bool) {
		t.Helper()
		for _, args := range [][]string{{filepath.Join(dir, "server.yml")}, {filepath.Join(dir, "shop"), "--dir", dir}} {
			out, _ := called(t, append([]string{"serve", "check"}, args...)...)
			if !strings.Contains(out, want) || strings.Contains(out, "no errors") != succeeds {
				t.Errorf("%v: expected %q and success = %t, got:\n%s", args, want, succeeds, out)
			}
		}
	}
	expect("warning: The prompt db_password of the job site has the name of a secret", true)

	put("shop/.gitattributes", "*.bin filter=lfs\n")
	put("shop/app.bin", "version https://git-lfs.github.com/spec/v1\noid sha256:a\nsize 9\n")
	expect("app.bin is a Git LFS pointer", false)
}
