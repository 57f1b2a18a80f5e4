package become

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"volant/internal/lazyregexp"
	"volant/wire/becomecmd"
)

// plainFlags match the flags of each method that start no login shell and need no expansion.
var plainFlags = map[string]interface{ MatchString(string) bool }{
	"sudo": lazyregexp.New(`^( +(-[EHPSkn]+|-g ?[\w.-]+|--group=[\w.-]+|--preserve-env(=[\w,]+)?|--(set-home|stdin|non-interactive|preserve-groups)))* *$`),
	"doas": lazyregexp.New(`^( +-n)* *$`),
	"su":   lazyregexp.New(`^( +(-s|--shell)[ =][\w/]+)? *$`),
}

// plainWord matches a name or path that the shell passes on as it is.
var plainWord = lazyregexp.New(`^[\w./@][\w./@+-]*$`)

// Inputs describes what starting a worker depends on, besides the method's configuration.
type Inputs struct {
	Method string   // its short name, which is also its PAM service
	Files  []string // where its program is, or would be found first
	// Unknown, if set, says why the command may run arbitrary code, such as a profile or a wrapper.
	Unknown string
}

// InputsOf examines the become command for p, started in the environment env.
func InputsOf(p Params, env []string) Inputs {
	in := Inputs{Method: cmp.Or(p.Method[strings.LastIndexByte(p.Method, '.')+1:], "sudo")}
	exe, flags := cmp.Or(p.Exe, in.Method), becomecmd.DefaultFlags(in.Method)
	if p.Flags != nil {
		flags = *p.Flags
	}
	switch plain := plainFlags[in.Method]; {
	case p.Plugin != nil || plain == nil:
		in.Unknown = "become_method may run other programs"
	case !plain.MatchString(" " + flags):
		in.Unknown = "become_flags may start a shell"
	case !plainWord.MatchString(userOf(p)):
		in.Unknown = "become_user is not a plain name"
	case in.Method == "su" && !slices.Contains([]string{"sh", "dash", "ash"}, filepath.Base(suShell(flags, userOf(p)))):
		in.Unknown = "su starts a shell that reads startup files"
	case !plainWord.MatchString(exe) || !in.findProgram(exe, env):
		in.Unknown = "become_exe may be a wrapper"
	}
	return in
}

// findProgram reports whether exe is the method's own program. A wrapper is not setuid.
func (in *Inputs) findProgram(exe string, env []string) bool {
	if !strings.HasPrefix(filepath.Base(exe), in.Method) {
		return false
	}
	dirs := []string{""}
	if !strings.Contains(exe, "/") {
		dirs = filepath.SplitList("/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin")
		for _, kv := range env {
			if path, ok := strings.CutPrefix(kv, "PATH="); ok {
				dirs = filepath.SplitList(path)
			}
		}
	}
	for _, dir := range dirs {
		path := filepath.Join(dir, exe)
		in.Files = append(in.Files, path)
		if info, err := os.Stat(path); err == nil && info.Mode().IsRegular() {
			return info.Mode()&os.ModeSetuid != 0
		}
	}
	return true // there is none, and starting the worker reports that
}

// suShell returns the shell that su runs with plain flags, or "" if that is not known.
func suShell(flags, user string) string {
	if words := strings.Fields(strings.ReplaceAll(flags, "=", " ")); len(words) == 2 {
		return words[1]
	}
	passwd, _ := os.ReadFile("/etc/passwd")
	for line := range strings.Lines(string(passwd)) {
		if f := strings.Split(strings.TrimSpace(line), ":"); len(f) == 7 && f[0] == user {
			return f[6]
		}
	}
	return ""
}
