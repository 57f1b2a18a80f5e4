package task

import (
	"cmp"
	"path"
	"strconv"
	"strings"
	"syscall"

	"volant/actions"
	"volant/controller/events"
	"volant/internal/filemode"
	"volant/internal/py/value"
)

// closedDirectory is a directory of a host that other users could not enter after a task in check
// mode. The host cannot report that, because the task has not changed it.
type closedDirectory struct{ host, path string }

// noteEnclosure completes Outcome.Files with what only the controller knows about the directories
// above the item's file.
func (it *item) noteEnclosure(res *value.Dict) {
	args := it.args.Dict
	if it.host == nil || (!it.keywords.check && !it.ranInExecutor) {
		return
	}
	file := value.Str(cmp.Or(args.Lookup("dest"), args.Lookup("path"), args.Lookup("destfile"), ""))
	if it.keywords.check && IsChanged(res) {
		it.noteClosedDirectory(file)
	}
	if file == "" {
		return
	}

	isUnknown := it.ranInExecutor && res.Has("diff") // only an agent reports directories
	createsClosed := it.keywords.check && deniesOthers(args.Lookup("directory_mode"))
	if isUnknown || createsClosed || it.isBelowClosedDirectory(file) {
		if it.out.Files == nil {
			it.out.Files = &events.FileModes{}
		}
		it.out.Files.Enclosed = true
	}
}

// noteClosedDirectory remembers the directory that the item would close or create closed, if any.
func (it *item) noteClosedDirectory(file string) {
	args, directory := it.args.Dict, ""
	switch actions.Short(it.resolved) {
	case "file":
		if deniesOthers(args.Lookup("mode")) {
			directory = cmp.Or(file, value.Str(cmp.Or(args.Lookup("name"), "")))
		}
	case "user": // most systems close a new home directory
		directory = value.Str(cmp.Or(args.Lookup("home"), any("/home/"+value.Str(args.Lookup("name")))))
	}
	if directory != "" {
		it.runner.closed.Store(closedDirectory{it.targetName(), path.Clean(directory)}, true)
		it.runner.hasClosed.Store(true)
	}
}

func (it *item) isBelowClosedDirectory(file string) bool {
	if !it.runner.hasClosed.Load() {
		return false
	}
	for dir := path.Clean(file); dir != "/" && dir != "."; dir = path.Dir(dir) { // dest may be the directory itself
		if _, closed := it.runner.closed.Load(closedDirectory{it.targetName(), dir}); closed && (dir != file || it.args.Dict.Has("src")) {
			return true
		}
	}
	return false
}

// deniesOthers reports whether the mode argument of a module keeps other users out of a directory.
func deniesOthers(mode any) bool {
	if mode == nil {
		return false
	}
	if n, ok := mode.(int64); ok {
		return n&syscall.S_IXOTH == 0
	}
	text := value.Str(mode)
	if n, err := strconv.ParseUint(strings.TrimPrefix(text, "0o"), 8, 32); err == nil {
		return n&syscall.S_IXOTH == 0
	}
	const usualMode, usualUmask = syscall.S_IFDIR | 0o755, 0o022
	after, err := filemode.Apply(usualMode, usualUmask, text)
	return err == nil && after&syscall.S_IXOTH == 0
}
