package lfs

import (
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// maxAttributes is the size of the largest .gitattributes that is read.
const maxAttributes = 4 << 20

// rule is a line of a .gitattributes that sets or unsets the attribute filter.
type rule struct {
	dir     string   // of the file
	pattern []string // the parts between slashes, relative to dir
	lfs     bool
}

// rules are in the order of increasing precedence.
type rules []rule

// rulesFor returns the rules for the files of a directory, from the top of its repository down.
func rulesFor(dir string) rules {
	var above rules
	_, err := os.Lstat(filepath.Join(dir, ".git"))
	if parent := filepath.Dir(dir); err != nil && parent != dir {
		above = rulesFor(parent)
	}
	return above.with(dir)
}

// with adds the rules of a directory's own .gitattributes.
func (r rules) with(dir string) rules {
	r = slices.Clip(r)
	for line := range strings.Lines(string(readSmall(filepath.Join(dir, ".gitattributes"), maxAttributes))) {
		pattern, attributes := splitLine(line)
		for _, attribute := range attributes {
			if name, _, _ := strings.Cut(strings.TrimLeft(attribute, "-!"), "="); name == "filter" {
				r = append(r, rule{dir: dir, pattern: splitPattern(pattern), lfs: attribute == "filter=lfs"})
			}
		}
	}
	return r
}

func splitLine(line string) (pattern string, attributes []string) {
	line = strings.TrimSpace(line)
	if quoted, err := strconv.QuotedPrefix(line); err == nil && line[0] == '"' {
		pattern, _ = strconv.Unquote(quoted) // QuotedPrefix has validated it
		return pattern, strings.Fields(line[len(quoted):])
	}
	fields := strings.Fields(line)
	if len(fields) == 0 || line[0] == '#' {
		return "", nil
	}
	return fields[0], fields[1:]
}

// splitPattern translates a pattern of git to those of path.Match, and "**" for any directories.
// git lfs track writes a space as a character class.
func splitPattern(pattern string) []string {
	pattern = strings.NewReplacer("[[:space:]]", " ", "[!", "[^").Replace(pattern)
	if !strings.Contains(pattern, "/") {
		return []string{"**", pattern}
	}
	return strings.Split(strings.TrimPrefix(pattern, "/"), "/")
}

// track reports whether the rules assign a file to Git LFS.
func (r rules) track(file string) bool {
	for _, rule := range slices.Backward(r) {
		relative := strings.TrimPrefix(strings.TrimPrefix(file, rule.dir), "/")
		if matches(rule.pattern, strings.Split(relative, "/")) {
			return rule.lfs
		}
	}
	return false
}

// matches takes time in proportion to the product of the two lengths, however many "**" there are.
func matches(pattern, names []string) bool {
	matched := make([]bool, len(names)+1) // whether the pattern so far matches the first i names
	matched[0] = true
	for _, part := range pattern {
		next := make([]bool, len(matched))
		for i := range next {
			switch {
			case part == "**":
				next[i] = matched[i] || (i > 0 && next[i-1])
			case i > 0 && matched[i-1]:
				next[i], _ = path.Match(part, names[i-1]) // an invalid pattern matches nothing
			}
		}
		matched = next
	}
	return matched[len(names)]
}
