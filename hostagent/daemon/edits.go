package daemon

import (
	"context"
	"path"
	"strings"
	"sync"

	"volant/wire"
)

// editors are the modules that read a file and write it back, with the options that name the file.
var editors = map[string][]string{
	"authorized_key":    {"path", "user"},
	"blockinfile":       {"path", "dest", "destfile", "name"},
	"cron":              {"cron_file"},
	"htpasswd":          {"path", "dest", "destfile"},
	"ini_file":          {"path", "dest"},
	"known_hosts":       {"path"},
	"lineinfile":        {"path", "dest", "destfile", "name"},
	"pam_limits":        {"dest"},
	"postgresql_pg_hba": {"dest"},
	"replace":           {"path", "dest", "destfile", "name"},
	"ssh_config":        {"ssh_config_file"},
	"sysctl":            {"sysctl_file"},
	"xml":               {"path", "dest", "file"},
}

// editedFile identifies the file that a sub-task edits, or returns "". The name of a module stands
// for its default file.
func editedFile(task *wire.Task) string {
	module := task.Module[strings.LastIndexByte(task.Module, '.')+1:]
	options, isEditor := editors[module]
	mayWrite := task.Mode == wire.ModeRun && !task.Check
	if !isEditor || !mayWrite || task.Args.Dict == nil {
		return ""
	}
	for _, option := range options {
		if name, _ := task.Args.Str(option); name != "" {
			return path.Clean(name)
		}
	}
	return module
}

// editLocks serializes the edits of each file. Hosts that delegate an edit to the same host would
// otherwise overwrite each other's changes. The zero value is ready.
type editLocks struct {
	files sync.Map // result of editedFile -> chan struct{}, which is full during an edit
}

// lock waits until no other sub-task edits the same file. It fails only if ctx ends.
func (l *editLocks) lock(ctx context.Context, task *wire.Task) (unlock func(), err error) {
	file := editedFile(task)
	if file == "" {
		return func() {}, nil
	}
	entry, _ := l.files.LoadOrStore(file, make(chan struct{}, 1))
	busy, _ := entry.(chan struct{})
	select {
	case busy <- struct{}{}:
		return func() { <-busy }, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}
