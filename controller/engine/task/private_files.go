package task

import (
	"cmp"
	"path"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"

	"volant/actions"
	"volant/controller/report/events"
	"volant/internal/filemode"
	"volant/internal/py/value"
)

// hostPaths is a set of paths on hosts. It is safe for concurrent use.
type hostPaths struct {
	paths  sync.Map // the set of hostPath
	filled atomic.Bool
}

type hostPath struct{ host, path string }

func (s *hostPaths) add(host, file string) {
	s.paths.Store(hostPath{host, path.Clean(file)}, true)
	s.filled.Store(true)
}

func (s *hostPaths) has(host, file string) bool {
	if !s.filled.Load() {
		return false
	}
	_, found := s.paths.Load(hostPath{host, path.Clean(file)})
	return found
}

// file returns the path of the file that the item writes, or "".
func (it *item) file() string {
	args := it.args.Dict
	file, _ := value.Text(cmp.Or(args.Lookup("dest"), args.Lookup("path"), args.Lookup("destfile")))
	return file
}

// noteMarkedFile makes the file of a marked item private for the rest of the run. Otherwise the
// diff of a task that changes another line would show the secret.
func (it *item) noteMarkedFile() {
	if it.host != nil && it.out.Mark.HidesArguments() && it.file() != "" && !isInspecting(it.resolved) {
		it.runner.markedFiles.add(it.targetName(), it.file())
	}
}

// readsMarkedFile reports whether the item's result has the content of such a file.
func (it *item) readsMarkedFile() bool {
	if !it.runner.markedFiles.filled.Load() || it.host == nil || actions.Short(it.resolved) != "slurp" {
		return false
	}
	file, _ := value.Text(cmp.Or(it.args.Dict.Lookup("src"), it.args.Dict.Lookup("path")))
	return it.runner.markedFiles.has(it.targetName(), file)
}

// noteEnclosure completes Outcome.Files with what only the controller knows about the item's file
// and the directories above it.
func (it *item) noteEnclosure(res *value.Dict) {
	args := it.args.Dict
	if it.host == nil || (!it.keywords.check && !it.ranInExecutor && !it.runner.markedFiles.filled.Load()) {
		return
	}
	file := it.file()
	if it.keywords.check && IsChanged(res) {
		it.noteClosedDirectory(file)
	}
	if file == "" {
		return
	}

	isUnknown := it.ranInExecutor && res.Has("diff") // only an agent reports directories
	createsClosed := it.keywords.check && deniesOthers(args.Lookup("directory_mode"))
	if isUnknown || createsClosed || it.runner.markedFiles.has(it.targetName(), file) || it.isBelowClosedDirectory(file) {
		if it.out.Files == nil {
			it.out.Files = &events.FileModes{}
		}
		it.out.Files.Enclosed = true
	}
}

// noteClosedDirectory remembers the directory that the item would close or create closed, if any.
// The host cannot report that in check mode.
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
		it.runner.closedDirs.add(it.targetName(), directory)
	}
}

func (it *item) isBelowClosedDirectory(file string) bool {
	if !it.runner.closedDirs.filled.Load() {
		return false
	}
	for dir := path.Clean(file); dir != "/" && dir != "."; dir = path.Dir(dir) { // dest may be the directory itself
		if it.runner.closedDirs.has(it.targetName(), dir) && (dir != file || it.args.Dict.Has("src")) {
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
