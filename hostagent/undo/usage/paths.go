package usage

import (
	"bytes"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
)

// maxGlance bounds the entries from which the purpose of a directory is judged.
const maxGlance = 200

var (
	sharedDirs = []string{
		"/", "/bin", "/boot", "/etc", "/etc/default", "/etc/init.d", "/etc/pki", "/etc/ssl", "/etc/ssl/certs", "/etc/sysconfig",
		"/etc/systemd", "/etc/systemd/system", "/home", "/lib", "/lib64", "/media", "/mnt", "/opt", "/root", "/sbin", "/srv", "/tmp",
		"/usr", "/usr/bin", "/usr/lib", "/usr/lib64", "/usr/local", "/usr/local/bin", "/usr/local/etc", "/usr/local/lib",
		"/usr/local/sbin", "/usr/sbin", "/usr/share", "/var", "/var/cache", "/var/lib", "/var/log", "/var/spool", "/var/tmp",
	}
	stateDirs        = []string{"/var/db", "/var/lib", "/var/spool"}
	cacheNames       = []string{"__pycache__", ".cache", ".mypy_cache", ".pytest_cache", ".ruff_cache", ".sass-cache"}
	runtimeSuffixes  = []string{"lock", "pid", "sock", "socket"}
	databaseSuffixes = []string{".aof", ".db", ".db-wal", ".ibd", ".mdb", ".rdb", ".sqlite", ".sqlite-wal", ".sqlite3", ".sqlite3-wal"}
	programSuffixes  = []string{".jar", ".js", ".php", ".py", ".rb"}
)

// IsShared reports whether a path belongs to the system rather than to one application: a standard
// directory, or anything in /dev, /proc, /run and /sys.
func IsShared(path string) bool {
	top, _, _ := strings.Cut(strings.TrimPrefix(path, "/"), "/")
	return slices.Contains(sharedDirs, path) || slices.Contains([]string{"dev", "proc", "run", "sys"}, top)
}

func hasElement(path string, names ...string) bool {
	return slices.ContainsFunc(strings.Split(path, "/"), func(element string) bool { return slices.Contains(names, element) })
}

// IsCache reports whether a name is that of a directory that programs rebuild by themselves.
func IsCache(name string) bool { return slices.Contains(cacheNames, name) }

// IsRuntime reports whether a file is a socket, a lock or a PID file.
func IsRuntime(path string) bool {
	return slices.Contains(runtimeSuffixes, path[strings.LastIndexAny(path, "./")+1:])
}

// IsDatabase reports whether a file has the name of a database.
func IsDatabase(path string) bool { return slices.Contains(databaseSuffixes, filepath.Ext(path)) }

// IsStateDir reports whether a path is where a service usually has its data, such as /var/lib/NAME.
func IsStateDir(path string) bool { return slices.Contains(stateDirs, filepath.Dir(path)) }

// IsDataDir reports whether the place, the name or the entries of a directory say that it has data.
func IsDataDir(dir string) bool {
	if IsStateDir(dir) || IsStateDir(filepath.Dir(dir)) || strings.Contains(filepath.Base(dir), "data") {
		return true
	}
	return hasEntry(dir, func(e fs.DirEntry) bool { return IsDatabase(e.Name()) })
}

// InRelease reports whether a path leads through the directories that deployment tools make.
func InRelease(path string) bool { return hasElement(path, "current", "releases") }

// IsRelease reports whether a directory has a version of a program.
func IsRelease(dir string) bool {
	return InRelease(dir) || hasEntry(dir, func(e fs.DirEntry) bool {
		if e.Name() == "bin" || slices.Contains(programSuffixes, filepath.Ext(e.Name())) {
			return true
		}
		start := Head(filepath.Join(dir, e.Name()), 4)
		return bytes.HasPrefix(start, []byte("#!")) || bytes.Equal(start, []byte("\x7fELF"))
	})
}

// IsEmptyDir reports whether a path is that of a local directory in which no entry can be seen.
func IsEmptyDir(dir string) bool {
	return IsDir(dir) && !hasEntry(dir, func(fs.DirEntry) bool { return true })
}

func hasEntry(dir string, matches func(fs.DirEntry) bool) bool {
	if !IsDir(dir) {
		return false
	}
	entries, _ := list(dir, maxGlance)
	return slices.ContainsFunc(entries, matches)
}
