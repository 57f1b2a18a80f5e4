package workers

import (
	"os"
	"path/filepath"
	"slices"
	"strings"

	"volant/hostagent/hostenv"
	"volant/internal/fileio"
	"volant/internal/lazyregexp"
)

// Bounds of what is read of sudoers.
const (
	maxSudoersFiles = 4096
	maxSudoersBytes = 16 << 20 // of one file
)

var (
	envFile    = lazyregexp.New(`env_file\s*=\s*(?:"([^"]+)"|((?:\\.|[^\s,\\])+))`)
	movedRules = lazyregexp.New(`(?m)^\s*Plugin\s.*\ssudoers_file=([^\s:]+)`)
)

// sudoersFile returns the file that sudo reads first.
func sudoersFile() string {
	if m := movedRules.Regexp().FindStringSubmatch(readRules("/etc/sudo.conf")); m != nil {
		return m[1]
	}
	for _, path := range []string{"/etc/sudoers-rs", "/etc/sudoers", "/usr/etc/sudoers"} {
		if _, err := os.Stat(path); err == nil {
			return path
		}
	}
	return "/etc/sudoers"
}

// readRules returns the text of a regular file, or "" if it cannot be read.
func readRules(path string) string {
	var text strings.Builder
	if info, err := os.Stat(path); err == nil && info.Mode().IsRegular() {
		_ = fileio.CopyFile(&text, path, maxSudoersBytes)
	}
	return text.String()
}

// watchHiddenRules watches the rules of sudo that the agent may be unable to see. Only a worker
// of root can read where they are.
func watchHiddenRules() (changed func() bool) {
	paths := slices.DeleteFunc(includedRules(sudoersFile()), agentSees)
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

// includedRules lists what a sudoers file includes at any depth, and the files that env_file
// and restricted_env_file name. Directories end with a slash.
func includedRules(sudoers string) (paths []string) {
	files := []string{sudoers}
	for i := 0; i < min(len(files), maxSudoersFiles); i++ {
		text := strings.ReplaceAll(readRules(files[i]), "\\\n", " ")
		for _, m := range envFile.Regexp().FindAllStringSubmatch(text, maxSudoersFiles-len(paths)) {
			paths = append(paths, m[1]+strings.ReplaceAll(m[2], `\`, ""))
		}
		for line := range strings.Lines(text) {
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
	path = filepath.Join(dir, path)
	if strings.HasSuffix(line[:end], "dir") {
		return path + "/"
	}
	return path
}
