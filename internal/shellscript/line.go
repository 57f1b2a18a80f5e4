// Package shellscript turns shell programs, which are readable files that shellcheck
// checks, into the one line that is sent to a host.
package shellscript

import (
	"slices"
	"strings"
)

// open are the words after which the shell takes the next line as part of the same command.
var open = []string{"then", "do", "else", "in", "{", "(", "&&", "||", "|", ";;"}

// Reader is a command that runs the first line of its standard input and leaves the rest to that
// line. It has no dollar sign, which `sudo -i` would expand, so printf produces "$l". It needs no
// program but the shell.
func Reader() []string {
	return []string{"/bin/sh", "-c", "eval \"`printf 'IFS= read -r l && eval \\042\\044l\\042'`\""}
}

// Line joins the lines of a POSIX shell program into one. Lines that are comments are left
// out. A comment behind a command, a here-document and a quoted text of several lines
// cannot be joined: the program must have none.
func Line(program string) string {
	var b strings.Builder
	separator := ""
	for line := range strings.Lines(program) {
		line = strings.TrimSpace(line)
		if line == "" || line[0] == '#' {
			continue
		}
		b.WriteString(separator + line)
		last := line[strings.LastIndexByte(line, ' ')+1:]
		separator = "; "
		if slices.Contains(open, last) || strings.HasSuffix(last, ";;") {
			separator = " "
		}
	}
	return b.String()
}
