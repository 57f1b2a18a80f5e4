package check

import (
	"bytes"
	"context"
	"strings"
	"sync"

	"volant/controller/project/inventory"
	"volant/controller/report/callbacks"
	"volant/controller/report/events"
	"volant/internal/py/value"
)

// sharedText is a buffer that is safe for concurrent writes.
type sharedText struct {
	mu sync.Mutex
	b  bytes.Buffer
}

// Write implements io.Writer.
func (s *sharedText) Write(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.b.Write(p)
}

// callbacksLoad warns of callbacks that the configuration names and that cannot be loaded.
// None is called.
func (c *checker) callbacksLoad(ctx context.Context, loader *callbacks.Loader) error {
	var text sharedText
	shown := c.Display
	c.Display = events.NewDisplay(&text, &text, nil)
	defer func() { c.Display = shown }()
	stdout := c.Config.String("DEFAULT_STDOUT_CALLBACK")
	python, _ := loader.InPython(stdout, &callbacks.PlaybookRun{Playbook: c.report.Playbooks})
	if python.Stdout == "" {
		if _, err := loader.Screen(stdout, nil); err != nil {
			c.Display.Warning(err)
		}
	}
	if python.Stdout != "" || python.Others {
		python.Look = true
		python.Args, python.Display, python.Out, python.Err, python.Inventory = []string{"ansible-playbook", "none.yml"}, c.Display, &text, &text, c.ReadInventory
		running, err := c.Python().Callbacks(python)
		if err == nil {
			err = running.Ready(ctx)
			running.Close(ctx)
		}
		if err != nil {
			c.Display.Warning(err)
		}
	}
	warnings := strings.ReplaceAll(text.b.String(), "[DEPRECATION WARNING]: ", "[WARNING]: ")
	for _, w := range strings.Split(warnings, "[WARNING]: ")[1:] {
		if !strings.HasPrefix(w, "Deprecation warnings can be disabled") { // it is not about the project
			c.warn(strings.TrimSpace(w), value.Pos{})
		}
	}
	return ctx.Err()
}

// configuredPlugins warns of cache and vars plugins that the configuration names and that are
// not installed.
func (c *checker) configuredPlugins() {
	missing := func(kind, name string) {
		if _, known := c.support.Plugin(kind, name, nil); name != "" && !known {
			c.warn("No "+kind+" plugin named '"+name+"' is installed; the run continues without it.", value.Pos{})
		}
	}
	missing("cache", c.Config.String("CACHE_PLUGIN"))
	enabled, _ := inventory.EnabledVars(c.Config)
	for _, name := range enabled {
		missing("vars", name)
	}
}
