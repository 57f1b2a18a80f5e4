package workers

import (
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"volant/hostagent/hostenv"
)

// sessionRules are the files from which sudo, su and PAM make a session: its groups, home,
// umask, limits and environment, and whether it is allowed. A slash at the end stands for
// the files in a directory.
var sessionRules = []string{
	"/etc/passwd", "/etc/shadow", "/etc/group", nameServices, "/etc/login.defs", "/etc/environment", "/etc/default/locale",
	"/etc/locale.conf", "/etc/security/", "/etc/security/limits.d/", "/etc/pam.d/", "/etc/pam.conf", "/etc/shells", "/etc/sudoers", "/etc/sudoers.d/",
	"/etc/sudo.conf", "/etc/doas.conf",
}

const (
	nameServices = "/etc/nsswitch.conf"
	// directoryAge is how long a session counts as current where a directory service has
	// users or rules. No file tells when these change.
	directoryAge = 30 * time.Second
)

// rules tells whether a new session would be like an earlier one.
type rules struct{ files func() *hostenv.Files }

// newRules watches the files from the first worker on: a user has only so many inotify instances.
func newRules(files []string) *rules {
	return &rules{sync.OnceValue(func() *hostenv.Files { return hostenv.NewFiles(files...) })}
}

// ruleStamp identifies the settings that a session was made from.
type ruleStamp struct {
	files   uint64
	expires time.Time // zero: never
}

// stamp identifies the current settings.
func (r *rules) stamp() ruleStamp {
	s := ruleStamp{files: r.files().Stamp()}
	if b, err := os.ReadFile(nameServices); err == nil && asksDirectory(string(b)) {
		s.expires = time.Now().Add(directoryAge)
	}
	return s
}

// same reports whether a session made now would have the settings of s.
func (r *rules) same(s ruleStamp) bool {
	return r.files().Stamp() == s.files && (s.expires.IsZero() || time.Now().Before(s.expires))
}

// asksDirectory reports whether an nsswitch.conf(5) takes users, groups or sudo's
// rules from anywhere but this host.
func asksDirectory(text string) bool {
	for line := range strings.Lines(text) {
		line, _, _ = strings.Cut(line, "#")
		name, services, _ := strings.Cut(line, ":")
		if !slices.Contains([]string{"passwd", "group", "initgroups", "sudoers"}, strings.TrimSpace(name)) {
			continue
		}
		for s := range strings.FieldsSeq(services) {
			if !strings.HasPrefix(s, "[") && !slices.Contains([]string{"files", "compat", "systemd", "altfiles", "db"}, s) {
				return true
			}
		}
	}
	return false
}
