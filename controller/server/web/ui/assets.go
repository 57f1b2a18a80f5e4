package ui

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"io/fs"
	"net/http"
	"path"
	"slices"
	"time"
)

type asset struct {
	kind string
	body []byte
}

var assetKinds = map[string]string{".css": "text/css; charset=utf-8", ".js": "text/javascript; charset=utf-8", ".svg": "image/svg+xml"}

// readAssets returns the static files by name. All stylesheets are appended to volant.css and all
// scripts to volant.js, each in a block of its own, in which the names of volant.js are visible.
func readAssets() (map[string][]byte, error) {
	entries, err := fs.ReadDir(files, "static")
	if err != nil {
		return nil, err
	}
	assets := map[string][]byte{}
	for _, e := range entries {
		body, err := files.ReadFile("static/" + e.Name())
		if err != nil {
			return nil, err
		}
		switch name := e.Name(); {
		case name == "volant.css" || name == "volant.js":
			assets[name] = slices.Concat(body, assets[name])
		case path.Ext(name) == ".css":
			assets["volant.css"] = slices.Concat(assets["volant.css"], []byte("\n"), body)
		case path.Ext(name) == ".js":
			assets["volant.js"] = slices.Concat(assets["volant.js"], []byte("\n{\n"), body, []byte("\n}\n"))
		default:
			assets[name] = body
		}
	}
	return assets, nil
}

// loadAssets fills p.static and returns the path of each asset by name.
func (p *renderer) loadAssets() (map[string]string, error) {
	assets, err := readAssets()
	paths := map[string]string{}
	for name, body := range assets {
		sum := sha256.Sum256(body)
		paths[name] = "/static/" + hex.EncodeToString(sum[:6]) + "/" + name
		p.static[paths[name]] = asset{assetKinds[path.Ext(name)], body}
	}
	return paths, err
}

func (p *renderer) asset(w http.ResponseWriter, r *http.Request) {
	a, ok := p.static[r.URL.Path]
	if !ok {
		http.NotFound(w, r)
		return
	}
	w.Header().Set("Content-Type", a.kind)
	w.Header().Set("Cache-Control", "public, max-age=31536000, immutable") // the address has the content's digest
	http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(a.body))
}
