package main

import (
	"cmp"
	"fmt"
	"math"
	"os"
	"os/exec"
	"slices"
	"strings"
)

type lineRange struct{ first, count int }

type lineRanges []lineRange

func (ranges lineRanges) contain(line int) bool {
	return slices.ContainsFunc(ranges, func(r lineRange) bool { return line >= r.first && line-r.first < r.count })
}

// addedLines returns the lines that are newer than a commit, by file. Renaming a file or indenting
// a line does not make it new.
func addedLines(commit string) (map[string]lineRanges, error) {
	diff, err := git("diff-index", "--patch", "--unified=0", "--find-renames", "-l0", "--ignore-all-space", commit)
	if err != nil {
		return nil, err
	}
	added := map[string]lineRanges{}
	var file string
	for line := range strings.Lines(diff) {
		if name, ok := strings.CutPrefix(line, "+++ b/"); ok {
			file = strings.TrimSpace(name)
		}
		if !strings.HasPrefix(line, "@@ ") {
			continue
		}

		// The header of a hunk is "@@ -FIRST,COUNT +FIRST,COUNT @@", without a count of 1.
		first, count, _ := strings.Cut(strings.Fields(line)[2], ",")
		var r lineRange
		if _, err := fmt.Sscan(first+" "+cmp.Or(count, "1"), &r.first, &r.count); err != nil {
			return nil, fmt.Errorf("reading %q: %w", line, err)
		}
		if r.count > 0 {
			added[file] = append(added[file], r)
		}
	}

	untracked, err := git("ls-files", "--others", "--exclude-standard")
	for name := range strings.Lines(untracked) {
		added[strings.TrimSpace(name)] = lineRanges{{first: 1, count: math.MaxInt}}
	}
	return added, err
}

// git runs a command on the files that are checked.
func git(args ...string) (string, error) {
	paths := []string{"--", "*.go", "*.sh", "*.py", ".ci/run", ":!*/testdata/*"}
	cmd := exec.Command("git", slices.Concat([]string{"-c", "core.quotePath=false"}, args, paths)...)
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("git %s: %w", args[0], err)
	}
	return string(out), nil
}
