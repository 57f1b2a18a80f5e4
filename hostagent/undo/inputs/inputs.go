// Package inputs finds the files that a service is likely to read when it starts.
package inputs

import (
	"os"
	"path"
	"slices"
	"strings"

	"volant/hostagent/undo/decide"
	"volant/hostagent/undo/system"
	"volant/internal/mounts"
)

// maxInputs bounds the paths that are examined for one service.
const maxInputs = 256

// sharedDirs have the files of many services. In those that map to true, a service is taken to read
// the entries that are named for it.
var sharedDirs = map[string]bool{
	"/etc": true, "/etc/default": true, "/etc/sysconfig": true, "/etc/ssh": true, "/etc/opt": true, "/etc/conf.d": true,
	"/usr/local/etc": true, "/opt": true, "/srv": true,

	"/etc/init.d": false, "/etc/ssl": false, "/etc/ssl/certs": false, "/etc/ssl/private": false,
	"/usr/bin": false, "/usr/sbin": false, "/usr/lib": false, "/usr/share": false, "/usr/local": false,
	"/usr/local/bin": false, "/usr/local/sbin": false, "/usr/local/lib": false,
	"/var/lib": false, "/var/run": false, "/var/tmp": false, "/var/www": false,
}

// Files are the inputs of one service.
type Files struct {
	// Programs are the executable files among them, and those that its command lines name.
	Programs []string

	names []string
	paths []string // files and trees
}

// Of finds the inputs of a service by its names, its settings, and the scripts that those
// name. read returns the beginning of a file.
func Of(s *system.ServiceStatus, read func(string) []byte) *Files {
	in := &Files{}
	for _, name := range append([]string{s.Name}, s.Aliases...) {
		name, _, _ = strings.Cut(path.Base(name), "@")
		in.names = append(in.names, name)
	}

	if s.Unit.File != "" {
		in.paths = []string{s.Unit.File, s.Unit.File + ".d", "/etc/systemd/system/" + path.Base(s.Unit.File) + ".d"}
	}
	in.addPaths([]byte(s.Unit.Settings))
	for _, program := range slices.Clone(in.Programs) {
		in.addPaths(read(program))
	}
	return in
}

var scriptSuffixes = []string{".jar", ".js", ".php", ".pl", ".py", ".rb", ".sh"}

func (in *Files) addPaths(text []byte) {
	for _, word := range decide.Words(text) {
		word = path.Clean(word)
		if !path.IsAbs(word) || isShared(word) || len(in.paths) >= maxInputs {
			continue
		}

		in.paths = append(in.paths, word)
		if dir := path.Dir(word); strings.HasPrefix(dir, "/etc/") && !isShared(dir) {
			in.paths = append(in.paths, dir) // it may include its neighbors
		}
		if isProgram(word) {
			in.Programs = append(in.Programs, word)
		}
	}
}

func isProgram(file string) bool {
	if mounts.Current().Holds(file) {
		return false
	}
	st, err := os.Stat(file)
	return err == nil && st.Mode().IsRegular() && (st.Mode()&0o111 != 0 || slices.Contains(scriptSuffixes, path.Ext(file)))
}

func isShared(dir string) bool {
	_, listed := sharedDirs[dir]
	return listed || path.Dir(dir) == "/" || path.Dir(dir) == "/home"
}

// Has reports whether a file is one of the inputs, or a link on the way to one.
func (in *Files) Has(file string) bool {
	for _, p := range in.paths {
		if p == file || strings.HasPrefix(file, p+"/") || strings.HasPrefix(p, file+"/") {
			return true
		}
	}

	for ; len(file) > 1; file = path.Dir(file) {
		if sharedDirs[path.Dir(file)] && in.namedFor(path.Base(file)) {
			return true
		}
	}
	return false
}

func (in *Files) namedFor(entry string) bool {
	stem, suffix, _ := strings.Cut(entry, ".")
	if stem == "cron" && suffix != "" { // cron reads its jobs again by itself
		return false
	}
	return slices.Contains(in.names, strings.TrimSuffix(stem, "_config"))
}
