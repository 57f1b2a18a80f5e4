package record

import (
	"strings"

	"volant/internal/shorten"
)

// CommitFormat is the option of git log whose lines ParseCommit reads.
const CommitFormat = "--format=%H%x00%<(100,trunc)%an%x00%<(200,trunc)%s"

// ParseCommit splits a line in CommitFormat into printable texts.
func ParseCommit(line string) (hash, author, subject string) {
	hash, rest, _ := strings.Cut(strings.ToValidUTF8(shorten.Text(line, 2000, ""), "?"), "\x00")
	author, subject, _ = strings.Cut(rest, "\x00")
	return hash, Cell(strings.TrimSpace(author)), Cell(strings.TrimSpace(subject))
}
