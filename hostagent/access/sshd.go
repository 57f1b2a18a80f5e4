package access

import (
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// sshdFiles are the files with sshd's settings and with its command line. Of the first two,
// the first that exists counts.
var (
	sshdFiles = []string{"/etc/ssh/sshd_config", "/usr/etc/ssh/sshd_config"}
	sshdStart = []string{
		"/etc/default/ssh", "/etc/sysconfig/sshd", "/etc/conf.d/sshd",
		"/etc/systemd/system/ssh.service.d/*.conf", "/etc/systemd/system/sshd.service.d/*.conf",
	}
)

// dropbearFiles have Dropbear's command line, and the shells that it accepts.
var dropbearFiles = []string{"/etc/default/dropbear", "/etc/sysconfig/dropbear", "/etc/conf.d/dropbear", "/etc/config/dropbear", "/etc/shells"}

// pidFiles are sshd's default PidFile. sshd writes it whenever it starts or reloads, which is when
// it reads its settings.
var pidFiles = []string{"/run/sshd.pid", "/var/run/sshd.pid"}

// defaultKeys is sshd's own AuthorizedKeysFile.
var defaultKeys = []string{".ssh/authorized_keys", ".ssh/authorized_keys2"}

// maxInclude bounds how deep settings include others, as sshd does.
const maxInclude = 16

// sshd holds the settings of sshd that apply to one account.
type sshd struct {
	files   *files
	account Account
	text    []string // lines with settings

	keys    [3][]string // AuthorizedKeysFile, by scope
	revoked []string    // files of revoked keys
	others  []string    // files of authorities and their principals
	hidden  string      // see Host.Hidden

	service    string // its name for PAM
	pidFile    string // "" for the default
	unreadable bool   // some settings cannot be read
	command    bool   // a command supplies keys or principals
	authority  bool   // certificates are accepted
}

// scope tells whether a part of the settings applies to the account.
type scope int

const (
	always  scope = iota // outside of any Match
	matched              // in a Match that applies
	perhaps              // in a Match on the connection, which only sshd knows
	never
)

func readSSHD(f *files, a Account) *sshd {
	s := &sshd{files: f, account: a}
	for _, file := range sshdFiles {
		s.file(file, always, 0)
		if len(s.text) > 0 {
			break
		}
	}
	if len(s.text) == 0 {
		s.hide("the SSH server's configuration was not found")
		for _, file := range dropbearFiles {
			s.text = append(s.text, f.lines(file)...)
		}
	}
	for _, pattern := range sshdStart {
		for _, file := range f.list(pattern) {
			text, _ := f.read(file)
			s.text = append(s.text, significantLines(text)...)
		}
	}
	if f.takeInaccessible() != "" {
		s.unreadable = true
	}
	if s.unreadable {
		s.hide("the SSH server's configuration cannot be read")
		// The settings may name files that sshd reads at each login, such as RevokedKeys.
		s.text = append(s.text, f.stamps("/etc/ssh")...)
	}
	return s
}

// loaded returns the stamp of sshd's PidFile, whose error is set if there is none.
func (s *sshd) loaded() (pid stamp) {
	if s.pidFile != "" {
		return s.files.look(s.pidFile)
	}
	for _, file := range pidFiles {
		if pid = s.files.look(file); pid.err == 0 {
			break
		}
	}
	return pid
}

func (s *sshd) hide(why string) {
	if s.hidden == "" {
		s.hidden = why
	}
}

// file reads one file of settings. A Match in it ends with it.
func (s *sshd) file(name string, in scope, depth int) {
	text, whole := s.files.read(name)
	if !whole {
		s.unreadable = true
		s.text = append(s.text, text)
		return
	}
	for _, line := range significantLines(text) {
		s.text = append(s.text, line)
		words := settingWords(line)
		switch keyword := strings.ToLower(words[0]); keyword {
		case "match":
			in = s.match(words[1:])
		case "include":
			for _, pattern := range words[1:] {
				if !strings.HasPrefix(pattern, "/") {
					pattern = "/etc/ssh/" + pattern
				}
				for _, file := range s.files.list(pattern) {
					if depth < maxInclude {
						s.file(file, in, depth+1)
					}
				}
			}
		default:
			if in != never {
				s.set(keyword, words[1:], in)
			}
		}
	}
}

// set stores one setting. In each scope the first one counts.
func (s *sshd) set(keyword string, values []string, in scope) {
	switch keyword {
	case "authorizedkeysfile":
		if s.keys[in] == nil {
			s.keys[in] = values
		}
		if in == perhaps {
			s.hide("the location of its authorized keys depends on the connection")
		}
	case "revokedkeys":
		s.revoked = append(s.revoked, values...)
	case "trustedusercakeys", "authorizedprincipalsfile":
		s.others = append(s.others, values...)
		s.authority = s.authority || (keyword == "trustedusercakeys" && len(s.expand(values)) > 0)
	case "authorizedkeyscommand", "authorizedprincipalscommand":
		s.command = s.command || (len(values) > 0 && !strings.EqualFold(values[0], "none"))
	case "pamservicename":
		if len(values) > 0 && (s.service == "" || in == matched) {
			s.service = values[0]
		}
	case "pidfile":
		if len(values) > 0 && s.pidFile == "" {
			s.pidFile = filepath.Join("/", values[0]) // no such file exists for "none"
		}
	case "authenticationmethods":
		if !slices.Equal(values, []string{"any"}) && !slices.Equal(values, []string{"publickey"}) {
			s.hide("the host requires more than a key")
		}
	}
}

// match returns the scope of the lines that follow a Match.
func (s *sshd) match(criteria []string) scope {
	switch {
	case len(criteria) == 1 && strings.EqualFold(criteria[0], "all"):
		return matched
	case len(criteria) == 2 && strings.EqualFold(criteria[0], "user"):
		fits := false
		for pattern := range strings.SplitSeq(criteria[1], ",") {
			not, pattern := strings.HasPrefix(pattern, "!"), strings.TrimPrefix(pattern, "!")
			if ok, _ := path.Match(pattern, s.account.Name); ok && not {
				return never
			} else if ok {
				fits = true
			}
		}
		if fits {
			return matched
		}
		return never
	}
	return perhaps
}

// keyFiles are the account's files of authorized keys.
func (s *sshd) keyFiles() []string {
	files := defaultKeys
	if s.keys[always] != nil {
		files = s.keys[always]
	}
	if s.keys[matched] != nil {
		files = s.keys[matched]
	}
	return s.expand(append(slices.Clone(files), s.keys[perhaps]...))
}

// expand turns names of the settings into paths.
func (s *sshd) expand(names []string) (paths []string) {
	tokens := strings.NewReplacer("%%", "%", "%h", s.account.Home, "%u", s.account.Name, "%U", strconv.Itoa(s.account.UID))
	for _, name := range names {
		if strings.EqualFold(name, "none") {
			continue
		}
		if name = tokens.Replace(name); !strings.HasPrefix(name, "/") {
			name = s.account.Home + "/" + name
		}
		if name = filepath.Clean(name); !slices.Contains(paths, name) {
			paths = append(paths, name)
		}
	}
	return paths
}

// significantLines returns the lines that are not empty or comments.
func significantLines(text string) (lines []string) {
	for line := range strings.Lines(text) {
		if line = strings.TrimSpace(line); line != "" && line[0] != '#' {
			lines = append(lines, line)
		}
	}
	return lines
}

// settingWords splits a line of sshd_config: a keyword, perhaps an equals sign, and
// values, which may be in quotes. There is at least one word.
func settingWords(line string) []string {
	end := strings.IndexAny(line, " \t=")
	if end < 0 {
		return []string{line}
	}
	words := []string{line[:end]}
	rest := strings.TrimSpace(line[end:])
	rest = strings.TrimSpace(strings.TrimPrefix(rest, "="))
	for rest != "" && rest[0] != '#' {
		var word string
		if rest[0] == '"' {
			word, rest, _ = strings.Cut(rest[1:], `"`)
		} else if i := strings.IndexAny(rest, " \t"); i >= 0 {
			word, rest = rest[:i], rest[i:]
		} else {
			word, rest = rest, ""
		}
		words, rest = append(words, word), strings.TrimSpace(rest)
	}
	return words
}
