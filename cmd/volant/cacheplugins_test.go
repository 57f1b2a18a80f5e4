package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"volant/controller/cli"
	"volant/controller/cli/playbookcmd"
)

// TestCachePlugins: a cache plugin in Python keeps facts from one run to the next, and one
// that fails says so once.
func TestCachePlugins(t *testing.T) {
	if os.Getenv("VOLANT_ANSIBLE_CORE") == "" {
		t.Skip("no ansible-core: set VOLANT_ANSIBLE_CORE")
	}
	dir := t.TempDir()
	const options = `
DOCUMENTATION = '''
name: mine
options:
  _uri: {env: [{name: ANSIBLE_CACHE_PLUGIN_CONNECTION}]}
  _prefix: {default: '', env: [{name: ANSIBLE_CACHE_PLUGIN_PREFIX}]}
  _timeout: {default: 86400, type: int, env: [{name: ANSIBLE_CACHE_PLUGIN_TIMEOUT}]}
'''
import pickle
from ansible.plugins.cache import BaseFileCacheModule
class CacheModule(BaseFileCacheModule):
    def _load(self, path):
        with open(path, 'rb') as f:
            return pickle.load(f)
    def _dump(self, value, path):
        with open(path, 'wb') as f:
            pickle.dump(value, f)
`
	for name, text := range map[string]string{
		"caches/mine.py":   options,
		"caches/broken.py": strings.Replace(options, "def _load", "def get(self, key):\n        raise ValueError('no server')\n    def _load", 1),
		"set.yml":          "- {hosts: h1, gather_facts: false, tasks: [{set_fact: {kept: [1, two], cacheable: true}}]}\n",
		"get.yml":          "- {hosts: h1, gather_facts: false, tasks: [{debug: {msg: \"{{ kept | default('none') }}\"}}]}\n",
	} {
		if err := os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	t.Chdir(dir)
	t.Setenv("ANSIBLE_CACHE_PLUGINS", filepath.Join(dir, "caches"))
	t.Setenv("ANSIBLE_CACHE_PLUGIN_CONNECTION", filepath.Join(dir, "facts"))
	for _, tt := range []struct{ plugin, book, want string }{
		{"mine", "set.yml", "ok=1"},
		{"mine", "get.yml", `"two"`},
		{"broken", "get.yml", "[WARNING]: The cache plugin 'broken' failed, so facts are not cached: no server"},
		{"nowhere", "get.yml", "nowhere"},
	} {
		t.Setenv("ANSIBLE_CACHE_PLUGIN", tt.plugin)
		out, err := os.Create("out")
		if err != nil {
			t.Fatal(err)
		}
		p := &cli.Process{App: newApp(), Name: "volant playbook", Command: "playbook", Stdout: out, Stderr: out, Dir: dir, Home: dir, Getenv: os.LookupEnv}
		code := p.Finish(t.Context(), playbookcmd.Command.Run(t.Context(), p, []string{"-i", "h1,", "-c", "local", tt.book}))
		text, err := os.ReadFile("out")
		if err != nil || code != 0 || !strings.Contains(string(text), tt.want) {
			t.Errorf("%+v: %d %v\n%s", tt, code, err, text)
		}
		_ = out.Close()
	}
}
