package plugins

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"volant/internal/atomicfile"
	"volant/internal/fileid"
	"volant/internal/fileio"
	"volant/internal/py/value"
)

// maxFindEntry bounds what is read of a findEntry's file.
const maxFindEntry = 4096

// findEntry caches that a collection has a plugin. The check before a run then need not wait for
// Python, which starts while the first tasks run.
type findEntry struct {
	Key     string `json:"key"` // a hash of the question, and of the files that the answer depends on
	Markers bool   `json:"markers"`
	Context bool   `json:"context"`
}

// findCached is load, but it does not wait for a helper if an earlier run found the plugin.
func (h *Helper) findCached(kind, name string) *plugin {
	if h.opt.NoFastPaths {
		return h.load(context.Background(), h.callApart, kind, name)
	}
	path, key := h.findEntryOf(kind, name)
	if path == "" {
		return h.load(context.Background(), h.call, kind, name)
	}
	var text bytes.Buffer
	var entry findEntry
	if fileio.CopyFile(&text, path, maxFindEntry) == nil && json.Unmarshal(text.Bytes(), &entry) == nil && entry.Key == key {
		cached := &plugin{name: name, markers: entry.Markers, context: entry.Context}
		cached.loading = h.preload(func(ctx context.Context) {
			p := h.load(ctx, h.callNow, kind, name)
			cached.notes = p.notes
			if (p.name != name || p.markers != entry.Markers || p.context != entry.Context) && ctx.Err() == nil {
				_ = os.Remove(path) // in this run, the call reports the error
			}
		})
		return cached
	}
	p := h.load(context.Background(), h.call, kind, name)
	if p.name == name && os.MkdirAll(h.opt.CacheDir, 0o700) == nil { // a redirect depends on other collections
		b, _ := json.Marshal(findEntry{key, p.markers, p.context}) //nolint:errchkjson // a string and bools
		_ = atomicfile.Replace(path, b, 0o600)                     // else the next run asks again
	}
	return p
}

// callApart is call in a worker of its own, so that no helper keeps what it loads.
func (h *Helper) callApart(ctx context.Context, frame *value.Dict, on serve) (any, error) {
	s, done := h.session(ctx)
	defer done()
	return s.call(ctx, "", frame, on)
}

// findEntryOf returns the file and the current key of a plugin's entry; no file if it is not cached.
func (h *Helper) findEntryOf(kind, name string) (path, key string) {
	parts := strings.SplitN(name, ".", 3)
	if h.opt.CacheDir == "" || len(parts) < 3 {
		return "", ""
	}
	dir := h.opt.CollectionDir(parts[0] + "." + parts[1])
	sum := sha256.New()
	fmt.Fprintln(sum, h.opt.Python, dir, kind, name)
	slot := sum.Sum(nil)
	add := func(path string, _ fs.DirEntry, _ error) error {
		if filepath.Base(path) == "__pycache__" {
			return fs.SkipDir
		}
		if st, err := os.Stat(path); err == nil {
			fmt.Fprintln(sum, path, fileid.Of(st).Key())
		}
		return nil
	}
	fmt.Fprintln(sum, "2") // earlier releases would drop the warnings of a plugin that has an entry
	_ = add(h.opt.Packages, nil, nil)
	for _, part := range []string{"MANIFEST.json", "meta/", "plugins/plugin_utils/", "plugins/module_utils/", "plugins/" + kind + "/"} {
		_ = filepath.WalkDir(dir+"/"+part, add) // add returns no error
	}
	file := fmt.Sprintf("%x%02x", slot[0]&15, slot[1]) // 4,096 files at most
	return filepath.Join(h.opt.CacheDir, file), hex.EncodeToString(sum.Sum(nil))
}

// preloading is a plugin that loads in the background, after those before it.
type preloading struct {
	done   chan struct{}
	cancel func() // of those before it, too
}

// preload runs load in the background. Calls wait for it, so that they start no second helper.
func (h *Helper) preload(load func(context.Context)) (done <-chan struct{}) {
	ctx, cancel := context.WithCancel(context.Background())
	next := &preloading{make(chan struct{}), cancel}
	before := h.preloading.Swap(next)
	go func() {
		defer close(next.done)
		defer cancel()
		if before != nil {
			defer context.AfterFunc(ctx, before.cancel)()
			<-before.done
		}
		if ctx.Err() == nil {
			load(ctx)
		}
	}()
	return next.done
}
