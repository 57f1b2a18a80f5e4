package evidence

import (
	"io"
	"os"
	"path"
	"slices"
	"strings"
	"time"
)

// NamesAccount reports whether the task names a user or group, or a tool that changes accounts.
func (t *Task) NamesAccount(name string) bool {
	return t.search(func() bool { return t.words[name] || t.mentions(accountTools...) })
}

// ManagesPackages reports whether the task names a package manager.
func (t *Task) ManagesPackages() bool {
	return t.search(func() bool { return t.mentions(packageManagers...) })
}

// AptHistory is the log of apt's transactions.
const AptHistory = "/var/log/apt/history.log"

// InstalledByOthers returns those of the new packages that an apt command which is not the task's
// has installed since a time. That happens while the task waits for the package manager's lock.
func (t *Task) InstalledByOthers(history string, since time.Time, packages []string) map[string]bool {
	// The log has local times, and the time zone may have changed, so its last transaction for each
	// package counts.
	commands := map[string][]string{}
	for _, record := range strings.Split(readEnd(history, since), "\nStart-Date: ")[1:] {
		var command []string
		for line := range strings.Lines(record) {
			switch field, text, _ := strings.Cut(line, ": "); field {
			case "Commandline":
				command = strings.Fields(text)
			case "Install":
				for item := range strings.SplitSeq(text, "), ") {
					name, _, _ := strings.Cut(item, ":")
					commands[name] = command
				}
			}
		}
	}

	others := map[string]bool{}
	for _, name := range packages {
		others[name] = !t.ran(commands[name])
	}
	return others
}

// readEnd returns the end of a log that was written after a time.
func readEnd(file string, since time.Time) string {
	f, err := os.Open(file)
	if err != nil {
		return ""
	}
	defer f.Close() //nolint:errcheck // only read

	info, err := f.Stat()
	if err != nil || info.ModTime().Before(since) {
		return ""
	}
	text, _ := io.ReadAll(io.NewSectionReader(f, max(info.Size()-maxText, 0), maxText)) // a part is better than nothing
	return string(text)
}

// ran reports whether the command line of an apt transaction may be the task's.
func (t *Task) ran(command []string) bool {
	if len(command) == 0 { // dpkg or a library made it
		return true
	}
	isOption := func(word string) bool { return strings.HasPrefix(word, "-") || strings.Contains(word, "::") }
	ofModule := slices.ContainsFunc(command, func(word string) bool { return strings.Contains(word, "Options::=--force-confdef") })
	if ofModule && t.mentions("apt") { // it resolves patterns, and the dependencies of a file
		return true
	}

	// The most specific words are the packages, or else the subcommand, or else the program.
	words := slices.DeleteFunc(slices.Clone(command), isOption)
	words = words[max(min(2, len(words)-1), 0):]
	named := func(word string) bool {
		word, _, _ = strings.Cut(word, "=")
		word, _, _ = strings.Cut(word, ":")
		return t.words[path.Clean(word)] || t.mentions(path.Base(word)) || word == "python3-apt" // modules install it
	}
	return t.search(func() bool { return slices.ContainsFunc(words, named) })
}
