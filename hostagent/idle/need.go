package idle

import (
	"io"
	"os"
	"path/filepath"
	"strings"
)

// need describes the users and file systems that a command needs to be free of our processes.
type need struct {
	users     bool            // users who have no process
	removes   bool            // and it may remove or change them
	deletes   bool            // it may remove them
	changes   bool            // it may change the name, number or home of one
	unnamed   bool            // the command does not name the users
	keepsUndo bool            // see BeforeUndo
	mounts    bool            // file systems on which no file is open
	words     map[string]bool // of the command and the script that it runs
}

func (n need) any() bool { return n.users || n.mounts }

// discardsUndo reports whether the undo data of the users goes with them. A user who gets another
// UID keeps it, because the command may fail or be undone. So does everyone in a script that
// changes one user and removes another, since its words do not tell which is which.
func (n need) discardsUndo() bool { return n.deletes && !n.changes }

// Bounds of what is read of a command.
const (
	maxScript = 64 << 10
	maxText   = 256 << 10
)

// asksFor maps programs to what they need, given all words of the command.
var asksFor = map[string]func(n *need){
	"userdel": removesUsers, "deluser": removesUsers, "luserdel": removesUsers, "usermod": changesUsers, "lusermod": changesUsers,
	"pgrep": namesUsers, "pkill": namesUsers, "killall": namesUsers, "ps": namesUsers, "loginctl": looksAtUsers,
	"umount": freesMounts, "fuser": freesMounts, "lsof": looksAtAll, "mount": remounts, "systemctl": stopsMounts,
	"apt": removesPackages, "apt-get": removesPackages, "aptitude": removesPackages, "dpkg": removesPackages,
	"dnf": removesPackages, "yum": removesPackages, "rpm": removesPackages, "zypper": removesPackages,
}

func removesUsers(n *need) { n.users, n.removes, n.deletes = true, true, true }
func looksAtUsers(n *need) { n.users = true }
func freesMounts(n *need)  { n.mounts = true }
func looksAtAll(n *need)   { n.users, n.mounts = true, true }

// usermod refuses a user with processes when the name, number or home changes.
func changesUsers(n *need) {
	if n.hasOption("uldm", "--uid", "--login", "--home", "--move-home") {
		n.users, n.removes, n.changes = true, true, true
	}
}

// namesUsers reports whether the command selects processes by user.
func namesUsers(n *need) {
	if n.hasOption("uU", "--user", "--User", "--euid", "--uid") {
		n.users = true
	}
}

func remounts(n *need) {
	for w := range n.words {
		n.mounts = n.mounts || w == "remount" || w == "--move" || w == "-M"
	}
}

func stopsMounts(n *need) {
	for w := range n.words {
		n.mounts = n.mounts || strings.HasSuffix(w, ".mount") || strings.HasSuffix(w, ".automount")
	}
}

// removesPackages: scripts of packages may remove the package's user.
func removesPackages(n *need) {
	for _, w := range []string{"remove", "purge", "autoremove", "erase", "--remove", "--purge", "--erase", "-e", "-r", "-P", "rm"} {
		if n.words[w] {
			removesUsers(n)
			n.unnamed = true
		}
	}
}

// hasOption reports whether a word is one of the long options, or a group of
// short ones with one of these letters.
func (n *need) hasOption(letters string, long ...string) bool {
	for _, l := range long {
		if n.words[l] {
			return true
		}
	}
	for w := range n.words {
		if len(w) > 1 && w[0] == '-' && w[1] != '-' && strings.ContainsAny(w, letters) {
			return true
		}
	}
	return false
}

// needOf reads a command: its words, those of the line that a shell is given and
// those of a script that it names.
func needOf(argv []string, dir string) need {
	n := need{words: map[string]bool{}}
	for i, a := range argv {
		if len(a) > maxText {
			a = a[:maxText]
		}
		n.add(a)
		if i < 2 && !strings.ContainsAny(a, " \t\n") {
			n.add(script(a, dir))
		}
	}
	if len(argv) > 2 && argv[1] == "-c" { // a staged script is run by a shell's line
		for i, w := range strings.Fields(argv[2]) {
			if i < 8 && strings.HasPrefix(w, "/") {
				n.add(script(w, dir))
			}
		}
	}
	var asks []func(*need)
	for w := range n.words {
		if ask := asksFor[filepath.Base(w)]; ask != nil {
			asks = append(asks, ask)
		}
	}
	for _, ask := range asks {
		ask(&n)
	}
	return n
}

// add splits a text into words at shell operators and quotes, and adds them.
func (n need) add(text string) {
	for _, w := range strings.FieldsFunc(text, func(r rune) bool { return r <= ' ' || strings.ContainsRune("\"'`;|&()<>{}$=,\\", r) }) {
		n.words[w] = true
		if len(w) > 2 && (w[:2] == "-u" || w[:2] == "-U") { // pkill -uapp
			n.words[w[2:]] = true
		}
	}
}

// script returns the beginning of the file, if it is a script.
func script(path, dir string) string {
	if !strings.Contains(path, "/") {
		return "" // found by PATH: programs of the system
	}
	if !filepath.IsAbs(path) {
		path = filepath.Join(dir, path)
	}
	if st, err := os.Stat(path); err != nil || !st.Mode().IsRegular() {
		return ""
	}
	f, err := os.Open(path)
	if err != nil {
		return ""
	}
	defer func() { _ = f.Close() }()
	start := make([]byte, 2)
	if _, err := io.ReadFull(f, start); err != nil || string(start) != "#!" {
		return ""
	}
	rest, err := io.ReadAll(io.LimitReader(f, maxScript))
	if err != nil {
		return ""
	}
	return string(rest)
}
