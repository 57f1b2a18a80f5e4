package home

import (
	"time"

	"volant/hostagent/hostenv"
	"volant/internal/fileid"
)

// loginFiles are the files from which sshd, PAM and the login shell make the environment,
// groups, limits and umask of a command.
func loginFiles(home string) []string {
	files := append(shellFiles(home),
		"/etc/environment", "/etc/default/locale", "/etc/locale.conf", "/etc/login.defs", "/etc/security/pam_env.conf",
		"/etc/passwd", "/etc/group", "/etc/security/limits.conf", "/etc/security/limits.d/", "/etc/pam.d/")
	if home != "" {
		files = append(files, home+"/.pam_environment", home+"/.ssh/environment")
	}
	return files
}

// shellFiles are the startup files that shells read before a command of sshd.
func shellFiles(home string) []string {
	files := []string{
		"/etc/bash.bashrc", "/etc/bashrc", "/etc/zshenv", "/etc/zsh/zshenv",
		"/etc/fish/config.fish", "/etc/fish/conf.d/", "/etc/csh.cshrc", "/etc/tcsh.tcshrc",
	}
	if home != "" {
		for _, name := range []string{".bashrc", ".zshenv", ".cshrc", ".tcshrc", ".config/fish/config.fish", ".config/fish/conf.d/"} {
			files = append(files, home+"/"+name)
		}
	}
	return files
}

// loginWatch tells whether a login would have another environment than the recorded one, or
// would install the agent's program again.
// One goroutine at a time may use it.
type loginWatch struct {
	login fileid.ID // of login.json
	files *hostenv.Files
	stamp uint64 // of the files when login.json was read
	// programLost is the ID of login.json when the program was found damaged, or zero.
	programLost fileid.ID
}

func (w *loginWatch) changed(h Home) bool {
	record := fileid.Stat(h.Path("login.json")) // replaced by each login, never written in place
	if record == (fileid.ID{}) {
		return false // nobody logged in
	}
	if programIntact() {
		w.programLost = fileid.ID{}
	} else if w.programLost == (fileid.ID{}) {
		w.programLost = record
	}
	if w.programLost == record { // only once: a login that did not restore the program must not be refused
		return true
	}
	if w.files == nil || record != w.login {
		w.login, w.files = record, hostenv.NewContents(loginFiles(h.loadLogin().Home)...)
		w.stamp = w.files.Stamp()
	}
	// A clock that is behind hides a change until it is corrected, so the times are compared anew.
	return w.files.Stamp() != w.stamp || w.files.ChangedSince(time.Unix(0, record.Mtime))
}
