package home

import (
	"slices"
	"strings"

	"volant/hostagent/hostenv"
	"volant/hostagent/proc"
	"volant/internal/fileio"
	"volant/internal/lazyregexp"
)

// systemEnvFiles are the files from which PAM adds variables to a login, in its order.
var systemEnvFiles = []string{"/etc/environment", "/etc/default/locale"}

// maxEnvFile bounds one of systemEnvFiles, in bytes.
const maxEnvFile = 1 << 20

// assignment matches a line that sets a variable. PAM ends the value at a #, even within quotes.
var assignment = lazyregexp.New(`^[ \t]*(?:export )?(\w+)=([^#\n]*)`)

// readEnvFiles returns the variables of files in the format of /etc/environment.
func readEnvFiles(paths []string) (environ []string) {
	for _, path := range paths {
		var text strings.Builder
		if fileio.CopyFile(&text, path, maxEnvFile) != nil {
			continue // PAM also skips a file that it cannot read
		}
		for line := range strings.Lines(strings.ReplaceAll(text.String(), "\\\n", "")) {
			if m := assignment.Regexp().FindStringSubmatch(line); m != nil && !strings.Contains(m[2], "\x00") {
				environ = append(environ, m[1]+"="+unquote(m[2]))
			}
		}
	}
	return environ
}

// unquote removes an opening quote, and then a closing one of either kind.
func unquote(value string) string {
	const quotes = `"'`
	if strings.IndexAny(value, quotes) != 0 {
		return value
	}
	value = value[1:]
	if last := len(value) - 1; last >= 0 && strings.ContainsAny(value[last:], quotes) {
		return value[:last]
	}
	return value
}

// With returns the login with further variables, given as NAME=VALUE. The last value of a
// name wins.
func (l Login) With(variables []string) Login {
	l.Environ = slices.Clone(l.Environ)
	for _, kv := range variables {
		name, _, _ := strings.Cut(kv, "=")
		l.Environ = slices.DeleteFunc(l.Environ, func(old string) bool { return strings.HasPrefix(old, name+"=") })
		l.Environ = append(l.Environ, kv)
	}
	return l
}

// systemEnv adds systemEnvFiles to a login that did not come through sshd, such as that of an
// outbound agent. No later login would bring a change of these files.
type systemEnv struct {
	paths    []string
	files    *hostenv.Files // nil until the first use
	stamp    uint64
	complete Login
}

// apply returns l with the current variables of the files. fresh says that l is another login than
// in the last call.
func (s *systemEnv) apply(l Login, fresh bool) Login {
	if _, overSSH := proc.Getenv(l.Environ, "SSH_CONNECTION"); overSSH {
		return l
	}
	if s.files == nil {
		s.files, fresh = hostenv.NewFiles(s.paths...), true
	}
	if stamp := s.files.Stamp(); fresh || stamp != s.stamp {
		s.stamp, s.complete = stamp, l.With(readEnvFiles(s.paths))
	}
	return s.complete
}
