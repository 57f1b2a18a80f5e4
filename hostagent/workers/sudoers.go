package workers

import (
	"os"
	"path/filepath"
	"slices"
	"strings"

	"volant/hostagent/hostenv"
	"volant/internal/fileio"
)

// Bounds of what is read of sudoers.
const (
	maxSudoersFiles = 4096
	maxSudoersBytes = 16 << 20 // of one file
)

// watchHiddenRules watches the rules of sudo that the agent may be unable to see. Only a worker
// of root can read where they are.
func watchHiddenRules() (changed func() bool) {
	paths := slices.DeleteFunc(includedRules("/etc/sudoers"), agentSees)
	if len(paths) == 0 {
		return func() bool { return false }
	}
	files := hostenv.NewFiles(paths...)
	was := files.Stamp()
	return func() bool { return files.Stamp() != was }
}

// agentSees reports whether the agent watches a path itself, whichever user it is.
func agentSees(path string) bool {
	const othersList = 0o005
	info, err := os.Stat(path)
	return slices.Contains(sessionRules, path) && (err != nil || info.Mode()&othersList == othersList)
}

// includedRules lists what a sudoers file includes, at any depth. Directories end with a slash.
func includedRules(sudoers string) (paths []string) {
	files := []string{sudoers}
	for i := 0; i < min(len(files), maxSudoersFiles); i++ {
		var text strings.Builder
		if info, err := os.Stat(files[i]); err == nil && info.Mode().IsRegular() {
			_ = fileio.CopyFile(&text, files[i], maxSudoersBytes) // an unreadable file includes nothing
		}
		for line := range strings.Lines(text.String()) {
			path := includedBy(line, filepath.Dir(files[i]))
			if path == "" || len(paths) == maxSudoersFiles || slices.Contains(paths, path) {
				continue
			}
			paths, files = append(paths, path), append(files, path)
			entries, _ := os.ReadDir(path) // none for a file
			for _, e := range entries {
				files = append(files, filepath.Join(path, e.Name()))
			}
		}
	}
	return paths
}

// includedBy returns the path that a line of a sudoers file in dir includes, or "".
func includedBy(line, dir string) string {
	line = strings.TrimSpace(line)
	end := strings.IndexAny(line, " \t")
	if end < 0 || !slices.Contains([]string{"@include", "#include", "@includedir", "#includedir"}, line[:end]) {
		return ""
	}
	path, quoted := strings.CutPrefix(strings.TrimSpace(line[end:]), `"`)
	if quoted {
		path, _, _ = strings.Cut(path, `"`)
	} else {
		path = strings.Fields(strings.ReplaceAll(path, `\ `, "\x00"))[0] // a comment may follow
	}
	host, _ := os.Hostname()
	host, _, _ = strings.Cut(host, ".")
	if path = strings.NewReplacer("\x00", " ", `\\`, `\`, "%h", host).Replace(path); filepath.IsAbs(path) {
		dir = "/"
	}
	if path = filepath.Join(dir, path); strings.HasSuffix(line[:end], "dir") {
		return path + "/"
	}
	return path
}
