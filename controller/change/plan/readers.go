package plan

import "volant/internal/lazyregexp"

// validator matches the commands that only wait or test a configuration. A plan does not run them,
// because their result depends on the changes before them.
var validator = lazyregexp.New(`^((/usr)?/s?bin/)?(sleep [\d.]+|(nginx|sshd) -[tT]|(apache2?ctl|httpd) (-t|configtest)|(visudo -cf?|haproxy -c -f|named-checkconf)( /[\w./-]+)?)$`)

// Silenced reports whether the task has changed_when: false.
func (it *Item) Silenced() bool { return it.silenced() }

// CommandLine returns the command that the item runs, or "" for other modules. It may hold secrets.
func (it *Item) CommandLine() string {
	if !commands[it.short()] {
		return ""
	}
	return it.commandLine()
}

// LeavesNothingToUndo reports whether an item that has run only read from its host.
func (it *Item) LeavesNothingToUndo() bool {
	validates := it.silenced() && validator.MatchString(it.CommandLine())
	return validates || it.knownReader() || it.readsOnly(&Trial{})
}
