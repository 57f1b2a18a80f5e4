package subtask

import (
	"os"
	"path/filepath"
	"strings"

	"volant/stage"
	"volant/wire"
)

// useRemoteTmp moves the staging directory to the task's remote_tmp, unless that is the default.
func (x *Executor) useRemoteTmp(task *wire.Task, dir *stage.Dir) {
	if task.Options.Dict == nil || task.Mode != wire.ModeRun { // reading ahead creates nothing
		return
	}
	path, _ := task.Options.Str("remote_tmp")
	if path == "" || path == "~/.ansible/tmp" {
		return
	}
	l := x.login()
	if path == "~" || strings.HasPrefix(path, "~/") {
		path = l.Home + path[1:]
	}
	path = os.Expand(path, func(name string) string {
		for _, kv := range l.Environ {
			if v, ok := strings.CutPrefix(kv, name+"="); ok {
				return v
			}
		}
		return ""
	})
	if strings.HasPrefix(path, "~") { // another user's home
		return
	}
	if !filepath.IsAbs(path) {
		path = filepath.Join(l.Cwd, path)
	}
	if path = filepath.Clean(path); path != filepath.Join(l.Home, ".ansible", "tmp") {
		// A directory that a become user left behind would lock out the login user.
		dir.Prefer(path, !x.become)
	}
}
