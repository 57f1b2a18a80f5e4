package workers

import (
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"volant/hostagent/become"
	"volant/hostagent/hostenv"
)

// sessionRules are the files from which sudo, su and PAM make a session: its groups, home,
// umask, limits and environment, and whether it is allowed. A slash at the end stands for
// the files in a directory.
var sessionRules = []string{
	nameServices, "/etc/environment", "/etc/default/locale", "/etc/locale.conf", "/etc/pam.d/", "/etc/pam.conf", "/etc/sudoers", "/etc/sudoers.d/",
	"/etc/sudo.conf", "/etc/doas.conf", "/etc/doas.d/", "/etc/default/su", "/etc/default/login",
}

// accountRules are further such files. They either deny a session or set what sessionDigest
// covers, so a worker outlasts a change if a new one has the same digest.
var accountRules = []string{"/etc/passwd", "/etc/shadow", "/etc/group", "/etc/login.defs", "/etc/shells", "/etc/security/", "/etc/security/limits.d/"}

const (
	nameServices = "/etc/nsswitch.conf"
	// directoryAge is how long a session counts as current where a directory service has
	// users or rules. No file tells when these change.
	directoryAge = 30 * time.Second
)

// maxWatches bounds the lists of files that are watched for new workers.
const maxWatches = 8

// rules finds the inputs of new sessions.
type rules struct {
	always   []string // inputs of every session
	accounts []string
	sudoers  string
	pam      []string

	mu sync.Mutex // guards watches
	// watches are shared by workers with the same inputs: a user has only so many inotify instances.
	watches map[string]*hostenv.Files
}

func newRules(always []string) *rules {
	return &rules{always: always, accounts: accountRules, sudoers: sudoersFile(), pam: pamDirs, watches: map[string]*hostenv.Files{}}
}

// ruleStamp identifies the settings that a session was made from.
type ruleStamp struct {
	unknown    string // why they cannot be known; the session then serves one sub-task
	unreadable bool   // the agent may not read sudoers, so it does not know the files named there
	files      *hostenv.Files
	was        uint64
	expires    time.Time // zero: never

	accounts    *hostenv.Files
	accountsWas uint64
}

// stamp identifies the current settings of a session for p, started in the environment env.
func (r *rules) stamp(p become.Params, env []string) (s ruleStamp) {
	in := become.InputsOf(p, env)
	if in.Unknown != "" {
		return ruleStamp{unknown: in.Unknown}
	}
	paths, arbitrary := pamInputs(r.pam, in.Method)
	if arbitrary {
		return ruleStamp{unknown: "PAM runs a program or reads the user's files"}
	}
	if in.Method == "sudo" {
		s.unreadable = readRules(r.sudoers) == ""
		paths = slices.Concat(paths, []string{r.sudoers}, includedRules(r.sudoers))
	}
	paths = slices.Concat(r.always, paths, in.Files)
	slices.Sort(paths)
	s.files = r.watch(slices.Compact(paths))
	s.was = s.files.Stamp()
	s.accounts = r.watch(r.accounts)
	s.accountsWas = s.accounts.Stamp()
	if b, err := os.ReadFile(nameServices); err == nil && asksDirectory(string(b)) {
		s.expires = time.Now().Add(directoryAge)
	}
	return s
}

func (r *rules) watch(paths []string) *hostenv.Files {
	r.mu.Lock()
	defer r.mu.Unlock()
	key := strings.Join(paths, "\x00")
	if r.watches[key] == nil {
		if len(r.watches) >= maxWatches {
			clear(r.watches)
		}
		r.watches[key] = hostenv.NewContents(paths...)
	}
	return r.watches[key]
}

// current reports whether a session made now would have the settings of s, apart from accountRules.
func (s ruleStamp) current() bool {
	return s.files.Stamp() == s.was && (s.expires.IsZero() || time.Now().Before(s.expires))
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
