package plan

import (
	"context"
	"fmt"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"

	"volant/controller/project/lang/playbook"
	"volant/controller/report/events"
	"volant/internal/lazyregexp"
	"volant/stage"
)

// This file names the files that a task brings where no diff does. A release goes to a directory
// that is named after the time of the apply, but its source is known.

// namedFiles bounds a list of lines about files, of which there are total in all.
func namedFiles(lines []string, total int) []string {
	if total <= maxNamedFiles {
		return lines
	}
	lines = lines[:min(len(lines), maxNamedFiles)]
	return append(lines, fmt.Sprintf("and %d more files", total-len(lines)))
}

// knowsOnlySource reports whether the source of the item is known, and its destination is not.
func (in *inspection) knowsOnlySource() bool {
	return !in.knows("dest") && in.text("src") != "" && in.knows("remote_src") && in.trial.Content.Level == Certain
}

// sourceFiles names the files that a copy from the controller puts below its destination.
func (in *inspection) sourceFiles() {
	dest, _ := in.it.Args.Str("dest") // as it is now
	dest = path.Clean(dest) + "/"
	if strings.HasPrefix(dest, "~") { // the paths have the home directory in its place
		dest = dest[strings.IndexByte(dest, '/'):]
	}

	var lines []string
	for _, written := range slices.Sorted(maps.Keys(in.it.Checksums)) {
		if _, name, isBelow := strings.Cut(path.Clean(written), dest); isBelow {
			lines = append(lines, "+ "+oneLine(name))
		}
	}
	in.trial.Findings.Lines = namedFiles(lines, len(lines))
}

// listedFiles names the files that the command list prints on the host.
func (in *inspection) listedFiles(ctx context.Context, list string, files ...stage.File) {
	// The last line is the number of files.
	command := fmt.Sprintf(`(%s) 2>/dev/null </dev/null | LC_ALL=C sort | awk '!/\/$/ && ++n <= %d; END { print n + 0 }'`, list, maxNamedFiles)
	output, ok := in.ask(ctx, command, files...)
	names := strings.Split(strings.TrimSuffix(output, "\n"), "\n")
	total, err := strconv.Atoi(names[len(names)-1])
	if !ok || err != nil {
		return
	}

	var lines []string
	for _, name := range names[:min(len(names)-1, maxNamedFiles)] {
		lines = append(lines, "+ "+oneLine(shortened(path.Clean(name), maxLabel)))
	}
	in.trial.Findings.Lines = namedFiles(lines, total)
}

// itemized matches a line of rsync --itemize-changes. The groups are the type of the file, its
// changes and its name, or else the name of a file that is deleted.
var itemized = lazyregexp.New(`^(?:[<>ch.]([fdLDS])(\S{7,9}) (.+)|\*deleting +(.+))$`)

// synchronizedFiles names the files that the dry run of synchronize has reported. Its diff has only
// these names, but is hidden like the content of a file whose mode is unknown.
func (in *inspection) synchronizedFiles() {
	if in.it.Outcome.Status != events.OK || !in.trial.Changed || in.text("src") == "" {
		return
	}

	// In a new checkout, every file has another time. Those must not crowd out the others.
	var lines, touched []string
	for _, line := range playbook.TextList(in.result.Lookup("stdout_lines")) {
		m := itemized.FindStringSubmatch(line)
		if m == nil {
			continue
		}
		kind, changes, name := m[1], m[2], oneLine(shortened(m[3]+m[4], maxLabel))
		switch {
		case kind == "":
			lines = append(lines, "- "+name)
		case kind == "d":
		case strings.HasPrefix(changes, "+"):
			lines = append(lines, "+ "+name)
		case strings.Trim(changes, ".tT") == "":
			touched = append(touched, "~ "+name)
		default:
			lines = append(lines, "~ "+name)
		}
	}
	lines = append(lines, touched...)
	in.trial.Findings.Lines, in.trial.Findings.ReplacesDiff = namedFiles(lines, len(lines)), len(lines) > 0
}
