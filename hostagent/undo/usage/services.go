package usage

import (
	"context"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"volant/hostagent/undo/decide"
)

// Bounds of the configuration that is read for one service.
const (
	maxConfigFiles = 5000
	maxConfigSize  = 1 << 20
	maxConfigBytes = 16 << 20
	maxConfigDepth = 4 // of directories, and of files that name each other
)

// UnitDirs have the system's unit files, in the order of their precedence.
var UnitDirs = []string{"/etc/systemd/system", "/run/systemd/system", "/usr/local/lib/systemd/system", "/usr/lib/systemd/system", "/lib/systemd/system"}

// launchers run unrelated programs, whose files do not belong together.
var launchers = []string{"atd", "cron", "crond", "dbus", "getty", "ssh", "sshd", "systemd", "volant"}

// Service is a service with the evidence of what it uses.
type Service struct {
	decide.Service
	Processes []Process
	// Unit is the text of its unit files or init script.
	Unit string
	// NamedIn has the files that name each of its paths.
	NamedIn map[string][]string

	unread []string
}

// Services describes the services of processes, and those in units: names of units or paths of
// init scripts. users has the names of user IDs.
func Services(ctx context.Context, processes []Process, units []string, users map[uint32]string) (all []*Service) {
	byUnit := map[string][]Process{}
	for _, unit := range units {
		if !filepath.IsAbs(unit) {
			unit = strings.TrimSuffix(filepath.Base(unit), ".service") + ".service"
		}
		byUnit[unit] = nil
	}
	for _, p := range processes {
		if p.Unit != "" {
			byUnit[p.Unit] = append(byUnit[p.Unit], p)
		}
	}

	for _, unit := range slices.Sorted(maps.Keys(byUnit)) {
		if isLauncher(unit) {
			continue
		}
		s := &Service{Processes: byUnit[unit], NamedIn: map[string][]string{}}
		s.Service = decide.Service{Name: decide.UnitName(unit), Paths: map[string]bool{}}
		s.addUnit(unit)
		s.addProcesses(users)
		s.readConfiguration(ctx)
		all = append(all, s)
	}
	return all
}

// SortedPaths returns the service's paths in order.
func (s *Service) SortedPaths() []string { return slices.Sorted(maps.Keys(s.Paths)) }

func isLauncher(unit string) bool {
	family, _, _ := strings.Cut(decide.UnitName(unit), "-")
	return slices.Contains(launchers, family)
}

// unitFiles returns the file of a unit and its drop-ins, or else its init script.
func unitFiles(unit string) []string {
	if filepath.IsAbs(unit) {
		return []string{unit}
	}

	files := []string{"/etc/init.d/" + decide.UnitName(unit)}
	names := []string{unit}
	if strings.Contains(unit, "@") {
		names = []string{decide.UnitName(unit) + "@.service", unit}
	}
	for _, name := range names {
		for _, dir := range slices.Backward(UnitDirs) {
			file := filepath.Join(dir, name)
			if Stat(file) != nil {
				files[0] = file
			}
			dropIns, _ := list(file+".d", maxGlance)
			for _, e := range dropIns {
				files = append(files, filepath.Join(file+".d", e.Name()))
			}
		}
	}
	return files
}

// UnitUsers returns the values of User= in the text of unit files.
func UnitUsers(text string) (users []string) {
	for line := range strings.Lines(text) {
		if key, value, _ := strings.Cut(line, "="); strings.TrimSpace(key) == "User" {
			users = append(users, strings.TrimSpace(value))
		}
	}
	return users
}

func (s *Service) addUnit(unit string) {
	var text strings.Builder
	for _, file := range unitFiles(unit) {
		target, _ := Follow(file)
		text.Write(Head(target, maxConfigSize))
		text.WriteByte('\n')
		s.add(file, "")
	}
	s.Unit = text.String()

	s.addStandardPaths(s.Name)
	if users := UnitUsers(s.Unit); len(users) > 0 {
		s.addUser(users[len(users)-1])
	}
}

func (s *Service) addProcesses(users map[uint32]string) {
	for _, p := range s.Processes {
		s.addUser(users[p.UID])
		arguments := decide.Words([]byte(strings.Join(p.Args, " ")))
		for _, path := range slices.Concat(arguments, p.Writes, []string{p.Program, p.Dir}) {
			s.add(path, "")
		}
	}
}

// addUser also adds the directories with the user's name, as mariadb has /etc/mysql.
func (s *Service) addUser(name string) {
	if name != "" && !slices.Contains(s.Users, name) {
		s.Users = append(s.Users, name)
		s.addStandardPaths(name)
	}
}

func (s *Service) addStandardPaths(name string) {
	for _, path := range []string{"/etc/" + name, "/etc/" + name + ".conf", "/usr/local/etc/" + name, "/var/lib/" + name} {
		s.add(path, "")
	}
}

// add notes a path with the links that lead to it. namedIn is the file that names it, or "".
func (s *Service) add(path, namedIn string) {
	if start, _, isPattern := strings.Cut(path, "*"); isPattern {
		path = filepath.Dir(start)
	}
	if !filepath.IsAbs(path) || IsShared(filepath.Clean(path)) {
		return
	}

	target, links := Follow(path)
	if IsShared(target) {
		return
	}
	if !s.Paths[target] {
		s.unread = append(s.unread, target)
	}
	for _, used := range append(links, target) {
		s.Paths[used] = !IsShared(used)
		if namedIn != "" {
			s.NamedIn[used] = append(s.NamedIn[used], namedIn)
		}
	}
}

// readConfiguration adds the paths that the service's configuration and scripts name.
func (s *Service) readConfiguration(ctx context.Context) {
	budget := maxConfigBytes
	for range maxConfigDepth {
		batch := s.unread
		s.unread = nil
		for _, file := range batch {
			if budget <= 0 {
				return
			}
			if !namesFiles(file) {
				continue
			}

			Walk(ctx, file, maxConfigDepth, maxConfigFiles, func(path string, e fs.DirEntry) bool {
				if !e.IsDir() {
					s.add(path, "")
				}
				return true
			})
			content := Head(file, maxConfigSize)
			budget -= max(len(content), maxConfigBytes/maxConfigFiles)
			for _, word := range decide.Words(content) {
				s.add(word, file)
			}
		}
	}
}

// namesFiles reports whether a path is configuration or a script of one service. The tables of the
// system name files of all services.
func namesFiles(path string) bool {
	if slices.Contains([]string{"/etc/fstab", "/etc/passwd"}, path) || Stat(path) == nil {
		return false
	}
	isScript := slices.Contains(programSuffixes, filepath.Ext(path)) || string(Head(path, 2)) == "#!"
	return isScript || decide.IsConfig(path) || decide.IsServiceFile(path)
}

// RunsServices reports whether a service or a scheduled job runs as a user.
func RunsServices(ctx context.Context, user string, uid uint32, processes []Process) bool {
	for _, p := range processes {
		if p.UID == uid && !p.Session && !p.Terminal && !isLauncher(p.Unit) {
			return true
		}
	}
	for _, dir := range []string{"/var/spool/cron", "/var/spool/cron/crontabs", "/var/lib/systemd/linger"} {
		if Stat(filepath.Join(dir, user)) != nil {
			return true
		}
	}

	names := func(file string) bool { return slices.Contains(decide.Words(Head(file, maxConfigSize)), user) }
	found := names("/etc/crontab")
	Walk(ctx, "/etc/cron.d", 1, maxConfigFiles, func(path string, _ fs.DirEntry) bool {
		found = found || names(path)
		return false
	})
	for _, dir := range UnitDirs {
		Walk(ctx, dir, 2, maxConfigFiles, func(path string, _ fs.DirEntry) bool {
			found = found || slices.Contains(UnitUsers(string(Head(path, maxConfigSize))), user)
			return true
		})
	}
	return found
}
