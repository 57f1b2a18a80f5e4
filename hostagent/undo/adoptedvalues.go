package undo

import (
	"bytes"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"

	"volant/hostagent/undo/decide"
	"volant/hostagent/undo/system"
	"volant/hostagent/undo/usage"
	"volant/wire"
)

// configFile is configuration or a script outside the run, with the beginning of its content.
type configFile struct {
	name    string
	content []byte
}

// valueSurvey finds the passwords, sockets, ports and host names of a run that clients have adopted
// since. Their server would run well without them, so the check would not notice.
type valueSurvey struct {
	*plan
	newer, older func() []configFile // than the run
}

// addAdoptedValues keeps the files with such a value.
func addAdoptedValues(p *plan, rewritten []rewrittenFile) {
	if p.host.Lockout {
		return
	}

	isOlder := func(file string) bool { return decide.IsConfig(file) && modifiedBefore(file, p.sim.h.steps[0].time) }
	isNewer := func(file string) bool { return p.configuredSince(file) || (writtenSince(p, file) && isScript(file)) }
	s := valueSurvey{plan: p}
	s.newer = sync.OnceValue(func() []configFile { return s.readFiles(isNewer) })
	s.older = sync.OnceValue(func() []configFile { return s.readFiles(isOlder) })
	for _, f := range rewritten {
		if f.Obstacle == nil {
			s.keepSockets(f)
			s.keepHostNames(f)
			s.keepPorts(f)
		}
		if f.Obstacle == nil && !p.host.Credentials {
			s.keepPasswords(f)
		}
	}
}

func modifiedBefore(file string, time int64) bool {
	st := usage.Stat(file)
	return st != nil && st.Mtim.Nano() < time
}

func (s valueSurvey) readFiles(selected func(file string) bool) (list []configFile) {
	budget := maxMentionBytes
	for _, file := range s.surroundings().files {
		if budget > 0 && selected(file) {
			content := readStart(file)
			budget -= max(len(content), minMentionCost)
			list = append(list, configFile{file, content})
		}
	}
	return list
}

func (s valueSurvey) keepSockets(f rewrittenFile) {
	for _, socket := range f.NewValues {
		if !filepath.IsAbs(socket) {
			continue
		}

		name := strings.TrimPrefix(socket, "/var") // /var/run is /run
		client := s.newClient(f, func(content []byte) bool { return bytes.Contains(content, []byte(name)) && namesSocket(content, name) })
		serves := func(service *usage.Service) bool { return service.Uses(f.Name) && service.Serves(socket) }
		if client != "" && (filepath.Ext(f.Name) == ".socket" || slices.ContainsFunc(s.services(), serves)) {
			f.Obstacle = &decide.Action{Status: wire.UndoConflict, Reason: "it opens a socket, and " + client + " is newer than the run and leads there"}
			return
		}
	}
}

// namesSocket accepts any prefix, such as the slashes of a URL.
func namesSocket(content []byte, name string) bool {
	return slices.ContainsFunc(decide.Words(content), func(word string) bool { return strings.HasSuffix(word, name) })
}

// keepHostNames keeps /etc/hosts for a name that it has outside its comments.
func (s valueSurvey) keepHostNames(f rewrittenFile) {
	for line := range strings.Lines(string(f.now)) {
		entry, _, _ := strings.Cut(line, "#")
		for _, name := range f.Provides {
			if !slices.Contains(strings.Fields(entry), name) {
				continue
			}
			if client := s.newClient(f, func(content []byte) bool { return hasWord(content, name) }); client != "" {
				f.Obstacle = &decide.Action{Status: wire.UndoConflict, Reason: client + " is newer than the run and uses a name that the run added here"}
				return
			}
		}
	}
}

// keepPorts keeps a file that gave a service a port which a newer script or cron job names.
// keepForNewClients finds the ports in other configuration, by their options.
func (s valueSurvey) keepPorts(f rewrittenFile) {
	for _, port := range f.NewValues {
		if filepath.IsAbs(port) || !decide.IsEndpoint(port) || len(s.oldServicesOf(f.Name)) == 0 {
			continue
		}
		for _, c := range s.newer() {
			runsCommands := isScript(c.name) || isCronFile(c.name)
			if runsCommands && hasWord(c.content, port) && isNewListener(s.plan, port) {
				f.Obstacle = &decide.Action{Status: wire.UndoConflict, Reason: "it opens a port, and " + c.name + " is newer than the run and leads there"}
				return
			}
		}
	}
}

// hasWord reports whether a file has a word, also as the host or port of a URL.
func hasWord(content []byte, word string) bool {
	return bytes.Contains(content, []byte(word)) && slices.Contains(decide.NewWords(nil, content), word)
}

// isNewListener reports whether a program listens on a port that was closed before the run.
func isNewListener(p *plan, number string) bool {
	hasNumber := func(port system.Port) bool { return strconv.Itoa(int(port.Number)) == number }
	if before := p.sim.h.beforeRun(); before != nil && slices.ContainsFunc(before.Ports, hasNumber) {
		return false
	}
	listeners, _ := system.ReadListeners() // then none is known
	return slices.ContainsFunc(listeners, func(l system.Listener) bool { return hasNumber(l.Port) })
}

func (s valueSurvey) keepPasswords(f rewrittenFile) {
	gained, replaced := decide.NewPasswords(f.old, f.now)
	for _, password := range gained[:min(len(gained), maxPasswords)] {
		client := s.newClient(f, func(content []byte) bool { return decide.HasPassword(content, password) })
		if client != "" && (replaced || len(s.oldServicesOf(f.Name)) > 0) {
			reason := client + " is newer than the run and has a password that the run set here; it is restored only with --restore-credentials"
			f.Obstacle = &decide.Action{Status: wire.UndoConflict, Reason: reason}
			return
		}
	}
}

// newClient returns a newer file that has a value, or "". Copies of f and the other files of its
// service do not count, nor does a value that the host's configuration had before the run.
func (s valueSurvey) newClient(f rewrittenFile, hasValue func(content []byte) bool) string {
	for _, c := range s.newer() {
		usesBoth := func(service *usage.Service) bool { return service.Uses(f.Name) && service.Uses(c.name) }
		if !hasValue(c.content) || bytes.Equal(c.content, f.now) || slices.ContainsFunc(s.services(), usesBoth) {
			continue
		}
		if slices.ContainsFunc(s.older(), func(old configFile) bool { return hasValue(old.content) }) {
			return ""
		}
		return c.name
	}
	return ""
}
