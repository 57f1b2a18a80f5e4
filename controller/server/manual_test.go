package server_test

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"volant/controller/server/web/docsite"
)

// writeManual writes a site with one page into dir, and returns dir.
func writeManual(t *testing.T, dir string) string {
	t.Helper()
	if err := os.MkdirAll(filepath.Join(dir, "search"), 0o755); err != nil {
		t.Fatal(err)
	}
	for name, text := range map[string]string{"index.html": "<h1>Manual</h1>", "search/search_index.json": "{}", "../outside": "private"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func TestManualIsServedInASandbox(t *testing.T) {
	prefix, o := t.TempDir(), options(t)
	o.ManualDirs = docsite.Dirs(filepath.Join(prefix, "bin/volant"))
	address, _ := started(t, o)
	status, text := getBy(t, http.DefaultClient, address+"/manual/")
	if status != http.StatusNotFound || !strings.Contains(text, "make docs") {
		t.Errorf("without a site: expected 404 and how to build it, got %d: %s", status, text)
	}

	site := writeManual(t, filepath.Join(prefix, "share/doc/volant/html"))
	if err := os.Symlink("../outside", filepath.Join(site, "link")); err != nil {
		t.Fatal(err)
	}
	for _, path := range []string{"/manual", "/manual/", "/manual/index.html"} {
		if status, text := getBy(t, http.DefaultClient, address+path); status != http.StatusOK || text != "<h1>Manual</h1>" {
			t.Errorf("%s: expected the index page without a login, got %d: %s", path, status, text)
		}
	}
	for _, name := range []string{"missing.html", "search/", "link", "..%2Foutside"} {
		if status, text := getBy(t, http.DefaultClient, address+"/manual/"+name); status != http.StatusNotFound {
			t.Errorf("%s: expected 404, got %d: %s", name, status, text)
		}
	}
	for path, manual := range map[string]bool{"/manual/": true, "/login": false} {
		response, err := http.Head(address + path)
		if err != nil {
			t.Fatal(err)
		}
		_ = response.Body.Close() // it is empty
		policy := response.Header.Get("Content-Security-Policy")
		sandboxed := strings.HasPrefix(policy, "sandbox ") && !strings.Contains(policy, "allow-same-origin")
		public := response.Header.Get("Access-Control-Allow-Origin") != ""
		if sandboxed != manual || public != manual || strings.Contains(policy, "unsafe-inline") != manual {
			t.Errorf("%s: expected a sandbox, inline scripts and other origins only for the manual, got %v", path, response.Header)
		}
	}
}

func TestMetricsHaveTheRunbookOfAnInstalledManual(t *testing.T) {
	for dir, want := range map[string]bool{writeManual(t, t.TempDir()+"/html"): true, t.TempDir(): false} {
		o := options(t)
		o.ManualDirs = []string{dir}
		_, text := get(t, serving(t, o)+"/metrics")
		if got := strings.Contains(text, `/manual/reference/runbook.html"} 1`); got != want {
			t.Errorf("expected the presence of the runbook's address to be %t, got %t", want, got)
		}
	}
}
