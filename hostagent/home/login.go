package home

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"volant/hostagent/proc"
	"volant/internal/lazyregexp"
)

// Login is the environment of a login to the host, in which sub-tasks run. Each enrollment
// over SSH records it.
type Login struct {
	Environ []string `json:"environ"`
	Umask   int      `json:"umask"` // -1: the process's own
	Home    string   `json:"home"`
	Cwd     string   `json:"cwd"`
	Groups  []int    `json:"groups,omitempty"`  // supplementary groups
	Limits  []Limit  `json:"limits,omitempty"`  // of a process that the login started
	Startup *Startup `json:"startup,omitempty"` // nil: its shell reads no startup files
	Context string   `json:"context,omitempty"` // its SELinux context; empty without SELinux
	// Sessionless counts the logins in a row that got no logind session when the agent needed one.
	Sessionless int `json:"sessionless,omitempty"`
}

// Limit is one resource limit, as /proc/PID/limits shows it.
type Limit struct {
	Name string `json:"name"` // such as NOFILE
	Soft string `json:"soft"` // a number or "infinity"
	Hard string `json:"hard"`
}

// CurrentLogin is the environment of this process.
func CurrentLogin() Login { return currentLogin() }

// SSHLogin is the environment of this process without what belongs to one SSH connection.
func SSHLogin() Login { return currentLogin("SSH_AUTH_SOCK", "SSH_TTY", "SSH_ORIGINAL_COMMAND") }

// without returns environ without the named variables and those that a shell maintains.
func without(environ []string, names ...string) []string {
	return slices.DeleteFunc(environ, func(kv string) bool {
		name, _, _ := strings.Cut(kv, "=")
		return name == "OLDPWD" || name == "SHLVL" || name == "_" || slices.Contains(names, name)
	})
}

// WorkingDir returns where a module that starts in dir works. As in ansible-core, it leaves a
// directory that it cannot read.
func WorkingDir(dir, home string) string {
	for _, d := range []string{dir, home, os.TempDir()} {
		if d != "" && unix.Access(d, unix.R_OK) == nil {
			return d
		}
	}
	return "/"
}

// inDir returns the login with another working directory.
func (l Login) inDir(dir string) Login {
	if dir != l.Cwd {
		l.Cwd = dir
		l.Environ = append(without(slices.Clone(l.Environ), "PWD"), "PWD="+dir)
	}
	return l
}

// secretVariable matches NAME=VALUE if the name is that of a secret. SUDO_COMMAND can contain an
// enrollment token.
var secretVariable = lazyregexp.New(`(?i)^(SUDO_COMMAND|\w*(PASSWORD|PASSWD|PASSPHRASE|SECRET|TOKEN|_PASS|_PWD|_KEY))=`)

// initEnviron returns the environment of process 1, which in a container is its configuration.
func initEnviron() []string {
	text, _ := os.ReadFile("/proc/1/environ") // it may belong to another user
	return strings.Split(string(text), "\x00")
}

// detached returns the login without what must not outlast the shell that recorded it: its working
// and temporary directories, its SSH connection, and its secrets other than those in configured.
// Copies of the variables in systemEnvFiles go too, or they would outlast their removal there.
func (l Login) detached(configured []string) Login {
	l.Environ = without(slices.Clone(l.Environ), "TMPDIR", "TMP", "TEMPDIR", "TEMP", "SSH_CONNECTION", "SSH_CLIENT")
	system := without(readEnvFiles(systemEnvFiles), "PATH", "HOME")
	l.Environ = slices.DeleteFunc(l.Environ, func(variable string) bool {
		secret := secretVariable.MatchString(variable) && !slices.Contains(configured, variable)
		return secret || slices.Contains(system, variable)
	})
	return l.inDir(WorkingDir(l.Home, "/"))
}

func currentLogin(omit ...string) Login {
	l := Login{Umask: proc.Umask(), Environ: without(os.Environ(), omit...)}
	l.Home, _ = os.UserHomeDir()
	dir, _ := os.Getwd()
	l.Cwd = WorkingDir(dir, l.Home)
	l.Groups, _ = os.Getgroups()
	// The Go runtime has raised our own soft limit of open files. The shell that started us
	// has the one of the login.
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/limits", os.Getppid()))
	if err != nil { // hidepid hides sshd; a child gets the limit that we began with
		b, err = exec.Command("cat", "/proc/self/limits").Output() //nolint:noctx // it ends at once
	}
	if err != nil {
		b, _ = os.ReadFile("/proc/self/limits")
	}
	l.Limits = parseLimits(string(b))
	return l
}

// limitNames maps the kernel's names to those of setrlimit and systemd.
var limitNames = map[string]string{
	"Max cpu time": "CPU", "Max file size": "FSIZE", "Max data size": "DATA", "Max stack size": "STACK",
	"Max core file size": "CORE", "Max resident set": "RSS", "Max processes": "NPROC", "Max open files": "NOFILE",
	"Max locked memory": "MEMLOCK", "Max address space": "AS", "Max pending signals": "SIGPENDING",
	"Max msgqueue size": "MSGQUEUE", "Max nice priority": "NICE", "Max realtime priority": "RTPRIO",
}

// parseLimits reads what /proc/PID/limits says.
func parseLimits(text string) (list []Limit) {
	for line := range strings.Lines(text) {
		if len(line) < 26 {
			continue
		}
		name, f := limitNames[strings.TrimSpace(line[:26])], strings.Fields(line[26:])
		if name == "" || len(f) < 2 {
			continue
		}
		word := func(s string) string {
			if s == "unlimited" {
				return "infinity"
			}
			return s
		}
		list = append(list, Limit{Name: name, Soft: word(f[0]), Hard: word(f[1])})
	}
	return list
}

func (h Home) saveLogin(l Login) error {
	b, err := json.Marshal(l)
	if err != nil {
		return fmt.Errorf("recording the login: %w", err)
	}
	return writeFile(h.Path("login.json"), b)
}

// loadLogin reads the recorded login. Without one it is the environment of this process.
func (h Home) loadLogin() Login {
	var l Login
	b, err := os.ReadFile(h.Path("login.json"))
	if err != nil || json.Unmarshal(b, &l) != nil {
		return SSHLogin()
	}
	return l
}
