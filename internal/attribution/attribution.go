// Package attribution decides whether a command line from a host's logs may be shown as the cause
// of a change. Teams share hosts, so a command line about anything else must stay in those logs.
package attribution

import (
	"path"
	"slices"
	"strings"
)

// Item is what has changed. Kind is file, unit, package, or name for anything else with a name.
type Item struct{ Kind, Name string }

// LoginPrefix describes a login in place of a command line. An address follows it.
const LoginPrefix = "ssh from "

// tools are the programs whose arguments name items of a kind. To other programs, the same word
// is something else, such as the owner of a file.
var tools = map[string][]string{
	"unit":    {"systemctl", "service", "invoke-rc.d", "rc-service", "pkill", "killall"},
	"package": {"apt", "apt-get", "apt-mark", "aptitude", "dpkg", "dnf", "dnf5", "yum", "rpm", "zypper", "apk", "pacman"},
	"name": {
		"systemctl", "update-rc.d", "rc-update", "chkconfig", "useradd", "usermod", "userdel", "adduser", "deluser", "passwd", "chage", "chsh",
		"groupadd", "groupmod", "groupdel", "addgroup", "delgroup", "gpasswd", "sysctl", "modprobe", "rmmod", "a2enmod", "a2dismod",
	},
}

// NamedBy reports whether a command line names the item. dir is its working directory, or empty if unknown.
func (it Item) NamedBy(line, dir string) bool {
	words := Words(line)
	if it.Kind == "file" {
		if strings.Contains(it.Name, " ") && strings.Contains(" "+strings.Join(words, " ")+" ", " "+it.Name+" ") {
			return true
		}
		if slices.Contains(words, "cd") {
			dir = ""
		}
		return slices.ContainsFunc(words, func(word string) bool { return Resolve(word, dir) == path.Clean(it.Name) })
	}
	name := strings.TrimSuffix(it.Name, ".service")
	tool := slices.IndexFunc(words, func(word string) bool { return slices.Contains(tools[it.Kind], path.Base(word)) })
	return tool >= 0 && slices.ContainsFunc(words[tool+1:], func(word string) bool { return strings.TrimSuffix(word, ".service") == name })
}

// Shown returns a command line that names the item or describes a login, and "" for any other.
func (it Item) Shown(line, dir string) string {
	address, login := strings.CutPrefix(line, LoginPrefix)
	if login && !strings.Contains(address, " ") || it.NamedBy(line, dir) {
		return line
	}
	return ""
}

// Words splits a command line at spaces, quotes, equals signs and the operators of a shell.
func Words(line string) []string {
	return strings.FieldsFunc(line, func(r rune) bool { return strings.ContainsRune(" \t\n\"'=<>;|&()", r) })
}

// Resolve returns the path that a word means in dir. It stays relative if dir is empty.
func Resolve(word, dir string) string {
	if path.IsAbs(word) {
		return path.Clean(word)
	}
	return path.Join(dir, word)
}
