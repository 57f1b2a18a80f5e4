// Package docsite serves the manual's site, which make docs builds and packages install beside the
// program.
package docsite

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
)

// Path is where the server has the manual. It needs no login: a browser sends no session cookie
// with the requests of a sandboxed page.
const Path = "/manual/"

// policy allows the theme's inline scripts, so it sandboxes the pages. Without allow-same-origin,
// they can neither read the server's other responses nor act as the user.
const policy = "sandbox allow-scripts allow-downloads allow-popups allow-popups-to-escape-sandbox; default-src 'none'; " +
	"script-src 'self' 'unsafe-inline'; style-src 'self' 'unsafe-inline'; img-src 'self' data:; connect-src 'self'; " +
	"worker-src blob:; form-action 'none'; frame-ancestors 'none'; base-uri 'none'"

const notInstalled = `The manual is not installed on this server.

Packages and the container image include it. In a checkout, run "make docs" and reload this page.
If you copied the program to PREFIX/bin, also copy dist/html to PREFIX/share/doc/volant/html.
"volant help" describes the commands.`

// Dirs returns where the site of a program may be: in its installation, or in its checkout.
func Dirs(program string) []string {
	if target, err := filepath.EvalSymlinks(program); err == nil {
		program = target
	}
	bin := filepath.Dir(program)
	if filepath.Base(bin) != "bin" {
		return nil
	}
	return []string{filepath.Join(bin, "../share/doc/volant/html"), filepath.Join(bin, "../dist/html")}
}

// Find returns the first of dirs that has a site, or "".
func Find(dirs []string) string {
	for _, dir := range dirs {
		if _, err := os.Stat(filepath.Join(dir, "search", "search_index.json")); err == nil {
			return dir
		}
	}
	return ""
}

// Handler serves the first of dirs that has a site at the time of the request.
func Handler(dirs []string) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if dir := Find(dirs); dir != "" {
			serveFile(w, r, dir)
			return
		}
		http.Error(w, notInstalled, http.StatusNotFound)
	})
}

func serveFile(w http.ResponseWriter, r *http.Request, dir string) {
	name := strings.TrimPrefix(r.URL.Path, Path)
	if name == "" {
		name = "index.html"
	}
	file, err := os.OpenInRoot(dir, name)
	if err != nil {
		http.NotFound(w, r)
		return
	}
	defer func() { _ = file.Close() }() // it was only read
	info, err := file.Stat()
	if err != nil || !info.Mode().IsRegular() {
		http.NotFound(w, r)
		return
	}
	h := w.Header()
	h.Set("Content-Security-Policy", policy)
	h.Set("Cache-Control", "no-cache")
	// To a sandboxed page, its own files are cross-origin. Browsers also refuse to open it with an
	// opener policy.
	h.Set("Cross-Origin-Resource-Policy", "cross-origin")
	h.Set("Access-Control-Allow-Origin", "*")
	h.Del("Cross-Origin-Opener-Policy")
	http.ServeContent(w, r, name, info.ModTime(), file)
}
