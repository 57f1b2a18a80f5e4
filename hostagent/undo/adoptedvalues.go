package undo

import (
	"bytes"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"volant/hostagent/undo/decide"
	"volant/hostagent/undo/usage"
	"volant/wire"
)

// configFile is configuration outside the run, with the beginning of its content.
type configFile struct {
	name    string
	content []byte
}

// valueSurvey finds the passwords and sockets of a run that clients have adopted since. Their
// server would run well without them, so the check would not notice.
type valueSurvey struct {
	*plan
	newer, older func() []configFile // than the run
}

// addAdoptedValues keeps the files with such a password or socket.
func addAdoptedValues(p *plan, rewritten []rewrittenFile) {
	if p.host.Lockout {
		return
	}

	isOlder := func(file string) bool { return decide.IsConfig(file) && modifiedBefore(file, p.sim.h.steps[0].time) }
	s := valueSurvey{plan: p}
	s.newer = sync.OnceValue(func() []configFile { return s.readFiles(p.configuredSince) })
	s.older = sync.OnceValue(func() []configFile { return s.readFiles(isOlder) })
	for _, f := range rewritten {
		if f.Obstacle == nil {
			s.keepSockets(f)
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
