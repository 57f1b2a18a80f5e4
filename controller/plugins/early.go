package plugins

import (
	"context"
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
)

// StartEarly starts a helper in the background if the last run of these playbooks needed one. That is
// only a hint: the helper loads no plugin until a call asks for it. The caller calls end when the run is over.
func (h *Helper) StartEarly(playbooks []string) (end func()) {
	if h.opt.CacheDir == "" || h.opt.NoFastPaths {
		return func() {}
	}
	sum := sha256.Sum256(fmt.Appendln(nil, h.opt.Dir, playbooks))
	hint := filepath.Join(h.opt.CacheDir, fmt.Sprintf("%x.needed", sum[:2])) // an empty file; 65,536 at most
	expected := isFile(hint)
	if expected {
		h.preload(func(ctx context.Context) {
			if p, err := h.take(ctx); err == nil { // else the first call reports the error
				h.give(p)
			}
		})
	}
	return func() { // a wrong hint only costs time
		switch used := h.used.Load(); {
		case expected && !used:
			_ = os.Remove(hint)
		case used && !expected && os.MkdirAll(h.opt.CacheDir, 0o700) == nil:
			_ = os.WriteFile(hint, nil, 0o600)
		}
	}
}
