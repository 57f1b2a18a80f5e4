package run

import (
	"log/slog"
	"strings"

	"volant/controller/report/events"
)

// debugLog is the log of what goes on inside, shown with the setting
// DEFAULT_DEBUG (ANSIBLE_DEBUG); nil without it.
func (p *Project) debugLog() *slog.Logger {
	if !p.Display.Debugging {
		return nil
	}
	noTime := func(_ []string, a slog.Attr) slog.Attr {
		if a.Key == slog.TimeKey || a.Key == slog.LevelKey {
			return slog.Attr{}
		}
		return a
	}
	return slog.New(slog.NewTextHandler(debugLines{p.tell()}, &slog.HandlerOptions{Level: slog.LevelDebug, ReplaceAttr: noTime}))
}

// debugLines shows every line written to it.
type debugLines struct{ tell events.Reporter }

func (w debugLines) Write(p []byte) (int, error) {
	w.tell.Debug(strings.TrimSuffix(string(p), "\n"))
	return len(p), nil
}
