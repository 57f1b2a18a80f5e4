package selinux

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode"

	"volant/internal/fileio"
)

const (
	maxFile = 64 << 20

	// compileTime is how long after a file of rules the policy tools write its compiled form.
	compileTime = time.Minute
)

// ruleFiles are the suffixes of the files with rules, in increasing precedence.
var ruleFiles = []string{"", ".homedirs", ".local"}

// aliasFiles are the suffixes of the files with equivalent directories, in the order of application.
var aliasFiles = []string{".subs", ".subs_dist"}

// Contexts are the file contexts of a policy. They are safe for concurrent use.
type Contexts struct {
	aliases [][]alias // by file

	mu    sync.Mutex // guards the compiled patterns
	rules []rule     // in increasing precedence
}

// alias gives the files below from the labels of those below to.
type alias struct{ from, to string }

// Locate returns the path of file_contexts of the policy that is configured in dir.
func Locate(dir string) (string, error) {
	text, err := read(dir + "/config")
	if err != nil {
		return "", err
	}
	const key = "SELINUXTYPE="
	policy := "targeted"
	for line := range strings.Lines(text) {
		if line = strings.TrimSpace(line); len(line) >= len(key) && strings.EqualFold(line[:len(key)], key) {
			policy = strings.TrimSpace(line[len(key):])
		}
	}
	return dir + "/" + policy + "/contexts/files/file_contexts", nil
}

// Sources lists all files that the result of Load depends on. Most are optional.
func Sources(base string) (paths []string) {
	for _, suffix := range ruleFiles {
		paths = append(paths, base+suffix, base+suffix+".bin")
	}
	for _, suffix := range aliasFiles {
		paths = append(paths, base+suffix)
	}
	return paths
}

// Load reads the file_contexts at base and the files beside it. It compiles no pattern.
func Load(base string) (*Contexts, error) {
	c := &Contexts{}
	for _, suffix := range ruleFiles {
		if err := checkCompiled(base + suffix); err != nil {
			return nil, err
		}
		text, err := read(base + suffix)
		if err != nil && (suffix == "" || !errors.Is(err, fs.ErrNotExist)) {
			return nil, err
		}
		if err := c.addRules(text); err != nil {
			return nil, fmt.Errorf("%s:%w", base+suffix, err)
		}
	}
	for _, suffix := range aliasFiles {
		text, err := read(base + suffix)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
		var list []alias
		for line := range strings.Lines(text) {
			if f := strings.Fields(line); len(f) >= 2 && f[0][0] != '#' {
				list = append(list, alias{f[0], f[1]})
			}
		}
		c.aliases = append(c.aliases, list)
	}
	return c, nil
}

func read(path string) (string, error) {
	var b strings.Builder
	if err := fileio.CopyFile(&b, path, maxFile); err != nil {
		return "", fmt.Errorf("reading %s: %w", path, err)
	}
	if b.Len() >= maxFile {
		return "", fmt.Errorf("%s is too large", path)
	}
	return b.String(), nil
}

// checkCompiled fails if libselinux would read a compiled file that may differ from its source.
// It prefers that file unless the source is newer, in whole seconds.
func checkCompiled(path string) error {
	compiled, err := os.Stat(path + ".bin")
	if err != nil {
		return nil //nolint:nilerr // libselinux reads the source then
	}
	if source, err := os.Stat(path); err == nil {
		delay := compiled.ModTime().Sub(source.ModTime())
		if compiled.ModTime().Unix() < source.ModTime().Unix() || delay >= 0 && delay <= compileTime {
			return nil
		}
	}
	return fmt.Errorf("%s.bin was not written together with its source", path)
}

// addRules parses lines of a pattern, an optional file type and a label.
func (c *Contexts) addRules(text string) error {
	n := 0
	for line := range strings.Lines(text) {
		n++
		f := strings.Fields(line)
		if len(f) == 0 || f[0][0] == '#' {
			continue
		}
		typed := len(f) == 3 && slices.Contains([]string{"--", "-d", "-l", "-c", "-b", "-s", "-p"}, f[1])
		if len(f) != 2 && !typed || strings.ContainsFunc(line, func(r rune) bool { return r > unicode.MaxASCII }) {
			return fmt.Errorf("%d: invalid rule", n)
		}
		c.rules = append(c.rules, newRule(f[0], f[len(f)-1]))
	}
	return nil
}
