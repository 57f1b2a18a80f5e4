package fleetquery

import (
	"path"
	"slices"
	"strings"
)

// changedItem is what has changed. kind is file, unit, package, or name for anything else with a
// name.
type changedItem struct{ kind, name string }

// loginPrefix describes a login in place of a command line. An address follows it.
const loginPrefix = "ssh from "

// kindTools are the programs whose arguments name items of a kind. To other programs, the same word
// is something else, such as the owner of a file.
var kindTools = map[string][]string{
	"unit":    {"systemctl", "service", "invoke-rc.d", "rc-service", "pkill", "killall"},
	"package": {"apt", "apt-get", "apt-mark", "aptitude", "dpkg", "dnf", "dnf5", "yum", "rpm", "zypper", "apk", "pacman"},
	"name": {
		"systemctl", "update-rc.d", "rc-update", "chkconfig", "useradd", "usermod", "userdel", "adduser", "deluser", "passwd", "chage", "chsh",
		"groupadd", "groupmod", "groupdel", "addgroup", "delgroup", "gpasswd", "sysctl", "modprobe", "rmmod", "a2enmod", "a2dismod",
	},
}

// namedBy reports whether a command line names the item. dir is its working directory, or empty if
// that is unknown.
func (it changedItem) namedBy(line, dir string) bool {
	words := commandWords(line)
	if it.kind == "file" {
		if strings.Contains(it.name, " ") && strings.Contains(" "+strings.Join(words, " ")+" ", " "+it.name+" ") {
			return true
		}
		if slices.Contains(words, "cd") {
			dir = ""
		}
		return slices.ContainsFunc(words, func(word string) bool { return resolvePath(word, dir) == path.Clean(it.name) })
	}
	name := strings.TrimSuffix(it.name, ".service")
	tool := slices.IndexFunc(words, func(word string) bool { return slices.Contains(kindTools[it.kind], path.Base(word)) })
	return tool >= 0 && slices.ContainsFunc(words[tool+1:], func(word string) bool { return strings.TrimSuffix(word, ".service") == name })
}

// shown returns a command line that names the item or describes a login, and "" for any other.
// Teams share hosts, so a command line about anything else must stay in the host's logs.
func (it changedItem) shown(line, dir string) string {
	address, login := strings.CutPrefix(line, loginPrefix)
	if (login && !strings.Contains(address, " ")) || it.namedBy(line, dir) {
		return line
	}
	return ""
}

// commandWords splits a command line at spaces, quotes, equals signs and the operators of a shell.
func commandWords(line string) []string {
	return strings.FieldsFunc(line, func(r rune) bool { return strings.ContainsRune(" \t\n\"'=<>;|&()", r) })
}

// resolvePath returns the path that a word means in dir. It stays relative if dir is empty.
func resolvePath(word, dir string) string {
	if path.IsAbs(word) {
		return path.Clean(word)
	}
	return path.Join(dir, word)
}
