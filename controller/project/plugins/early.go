package plugins

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"volant/internal/fileio"
	"volant/internal/py/value"
)

// StartEarly starts the processes that the last run of these playbooks needed: a helper, and that of callbacks
// which leave the screen to the controller. That is only a hint: they load no plugin until they are asked to.
// stdout and stderr are those of CallbackOptions, or nil. The caller calls end when the run is over.
func (h *Helper) StartEarly(playbooks []string, stdout, stderr io.Writer) (end func()) {
	if h.opt.CacheDir == "" || h.opt.NoFastPaths {
		return func() {}
	}
	sum := sha256.Sum256(fmt.Appendln(nil, h.opt.Dir, playbooks, stdout == nil))
	file := filepath.Join(h.opt.CacheDir, fmt.Sprintf("%03x.needed", int(sum[0]&15)<<8|int(sum[1]))) // 4,096 files at most
	var hint bytes.Buffer
	_ = fileio.CopyFile(&hint, file, maxFindEntry) // a missing or wrong hint only costs time
	if strings.Contains(hint.String(), "helper") {
		h.preload(func(ctx context.Context) {
			if p, err := h.take(ctx); err == nil { // else the first call reports the error
				h.give(p)
			}
		})
	}
	if strings.Contains(hint.String(), "callbacks") && stdout != nil {
		p, _ := h.launchCallbacks(false, stdout, stderr) // likewise
		h.earlyCallbacks.Store(p)
	}
	return func() {
		if p := h.earlyCallbacks.Swap(nil); p != nil {
			p.end()
		}
		var needed string
		if h.usedHelper.Load() {
			needed += "helper\n"
		}
		if h.usedCallbacks.Load() {
			needed += "callbacks\n"
		}
		if needed != hint.String() && os.MkdirAll(h.opt.CacheDir, 0o700) == nil {
			_ = os.WriteFile(file, []byte(needed), 0o600)
		}
	}
}

// callbackProcess returns a process for callbacks, which imports ansible-core and then waits to be told of them.
func (h *Helper) callbackProcess(opt CallbackOptions) (*process, error) {
	screen := opt.Stdout != ""
	if !screen {
		h.usedCallbacks.Store(true)
		if p := h.earlyCallbacks.Swap(nil); p != nil {
			return p, nil
		}
	}
	return h.launchCallbacks(screen, opt.Out, opt.Err)
}

// launchCallbacks starts a process for callbacks. With screen, one of them writes standard output.
func (h *Helper) launchCallbacks(screen bool, stdout, stderr io.Writer) (*process, error) {
	p, err := h.launchForking(shortcutsSource+helperSource+inheritanceSource+callbackWorldSource+callbacksSource, stdout, stderr)
	if err != nil {
		return nil, err
	}
	p.callbacks = true
	if err := p.send(value.DictOf("path", h.opt.Path, "screen", screen)); err != nil {
		p.end()
		return nil, err
	}
	return p, nil
}
