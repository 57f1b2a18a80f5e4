// Package evidence decides whether a task made a change whose writer the kernel did not name. That
// the change happened during the task proves nothing. It counts as the task's if the task names it:
// in its arguments, or in the scripts and programs that those name.
package evidence

import (
	"bytes"
	"io"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"unicode"

	"golang.org/x/sys/unix"

	"volant/hostagent/proc"
	"volant/internal/fileio"
	"volant/internal/lazyregexp"
)

// Bounds of the search.
const (
	maxDepth   = 3 // of scripts that name others
	maxText    = 256 << 10
	maxProgram = 8 << 20
	maxBytes   = 32 << 20
	maxLookups = 2000
	maxWords   = 50000
)

const searchPath = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

// Task is what is known about the programs of one task. Files are read only when a question cannot
// be answered without them.
type Task struct {
	// Roots are the tracked directories. Naming one does not name its files.
	Roots []string
	// Dirs are where relative paths may start.
	Dirs []string
	// Avoid reports whether a path must not be touched.
	Avoid func(path string) bool

	words    map[string]bool // cleaned, if they are paths
	patterns []string        // the words with wildcards, which also stand for variables
	programs map[string]bool // the names of those in the arguments
	sources  []string        // directories that the task may have copied
	unread   []string        // words that may be files, of the present depth

	depth, bytes, lookups int
}

// variable matches what a shell, Perl, printf or Python replaces in a text.
var variable = lazyregexp.New(`\$\{[^}\n]*\}|\$\w+|\$\([\w +%:.-]*\)|%[sd]|\{[\w,.-]*\}`)

// assignment matches a shell variable that gets a literal value.
var assignment = lazyregexp.New(`(\w+)=["']?([\w./@-]+)["']?(?:[\s;&]|$)`)

func isSeparator(r rune) bool {
	return !unicode.IsLetter(r) && !unicode.IsDigit(r) && !strings.ContainsRune("/._-+@~*?", r)
}

// Add adds an argument of the task, or the text of one of its scripts.
func (t *Task) Add(text string) {
	text = text[:min(len(text), maxText)]
	values := map[string]string{"HOME": os.Getenv("HOME")}
	expand := func(name string) string {
		if value, ok := values[strings.Trim(name, "${}")]; ok {
			return value
		}
		return "*"
	}

	for line := range strings.Lines(text) {
		if strings.HasPrefix(strings.TrimSpace(line), "#") {
			continue
		}
		for _, match := range assignment.FindAllStringSubmatch(line, -1) {
			values[match[1]] = match[2][:min(len(match[2]), unix.NAME_MAX)]
		}

		line = variable.ReplaceAllStringFunc(withoutReaders(line), expand)
		parts := strings.FieldsFunc(line, func(r rune) bool { return strings.ContainsRune("\"'\n", r) })
		for word := range strings.FieldsFuncSeq(line+" "+strings.Join(parts, ""), isSeparator) {
			t.addWord(word)
		}
		for _, quoted := range parts { // a path may have spaces
			if path.IsAbs(quoted) {
				t.addWord(quoted)
			}
		}
	}
}

func (t *Task) addWord(word string) {
	if t.words == nil {
		t.words = map[string]bool{}
		t.programs = map[string]bool{}
	}
	if strings.HasPrefix(word, "~/") {
		word = os.Getenv("HOME") + word[1:]
	}
	word = path.Clean(word)
	if t.words[word] || len(t.words) >= maxWords || len(word) > unix.PathMax {
		return
	}

	t.words[word] = true
	if strings.ContainsAny(word, "*?") {
		t.patterns = append(t.patterns, word)
	}
	t.unread = append(t.unread, word)
	for name := range strings.FieldsSeq(toolFiles[path.Base(word)]) {
		t.addWord(name)
	}
}

// search reads more files until found returns true, and reports whether it did.
func (t *Task) search(found func() bool) bool {
	for !found() {
		if len(t.unread) == 0 || t.depth == maxDepth {
			return false
		}

		words := t.unread
		t.unread = nil
		for _, word := range words {
			t.follow(strings.TrimSuffix(word, "/*"))
		}
		t.depth++
	}
	return true
}

// follow reads the files that a word may name.
func (t *Task) follow(word string) {
	if t.lookups >= maxLookups || strings.HasPrefix(word, "-") || strings.ContainsAny(word, "*?") {
		return
	}
	t.lookups++

	if path.IsAbs(word) {
		t.read(word)
		return
	}
	for _, dir := range t.Dirs {
		t.read(path.Join(dir, word))
	}
	if file, err := proc.Find(word, searchPath); err == nil && path.IsAbs(file) {
		t.read(file)
	}
}

func (t *Task) read(file string) {
	special := slices.ContainsFunc([]string{"/proc", "/sys", "/dev"}, func(dir string) bool { return within(file, dir) })
	if special || t.Avoid(file) || t.bytes > maxBytes {
		return
	}
	info, err := os.Stat(file)
	if err != nil {
		return
	}
	if resolved, err := filepath.EvalSymlinks(file); err == nil && resolved != file && t.rootOf(resolved) != "" {
		t.addWord(resolved)
	}

	if info.IsDir() {
		t.addDirectory(file)
		return
	}
	executable := info.Mode()&0o111 != 0
	isCode := executable || slices.Contains(scriptSuffixes, path.Ext(file))
	if !isCode || !info.Mode().IsRegular() || info.Size() > maxProgram || isGeneral(path.Base(file)) {
		return
	}
	if executable && t.depth == 0 {
		t.programs[path.Base(file)] = true
	}

	content := ReadCode(file)
	t.bytes += len(content)
	if bytes.IndexByte(content, 0) < 0 {
		t.Add(string(content))
	} else {
		t.addConstants(content)
	}
}

func (t *Task) addDirectory(dir string) {
	const limit = 16
	holdsRoot := slices.ContainsFunc(t.Roots, func(root string) bool { return within(root, dir) })
	if !holdsRoot && len(t.sources) < limit && !slices.Contains(t.sources, dir) {
		t.sources = append(t.sources, dir)
	}
	if t.words["cd"] && len(t.Dirs) < limit && !slices.Contains(t.Dirs, dir) {
		t.Dirs = append(t.Dirs, dir)
	}
}

// addConstants adds the paths in tracked directories that are compiled into a program.
func (t *Task) addConstants(program []byte) {
	for text := range bytes.SplitSeq(program, []byte{0}) {
		if bytes.HasPrefix(text, []byte("/")) && !bytes.ContainsAny(text, " \n") && t.rootOf(string(text)) != "" {
			t.Add(string(text))
		}
	}
}

// ReadCode returns the content of a script or program, or nothing.
func ReadCode(file string) []byte {
	const flags = os.O_RDONLY | unix.O_NONBLOCK
	f, err := fileio.OpenFile(file, flags|unix.O_NOATIME, 0)
	if err != nil { // only its owner may keep the access time
		f, err = fileio.OpenFile(file, flags, 0)
	}
	if err != nil {
		return nil
	}
	defer f.Close() //nolint:errcheck // only read

	content, _ := io.ReadAll(io.LimitReader(f, maxProgram)) // a part is better than nothing
	return content
}

// mentions reports whether the task has one of these words, or runs a program of that name.
func (t *Task) mentions(names ...string) bool {
	return slices.ContainsFunc(names, func(name string) bool {
		return t.words[name] || slices.ContainsFunc(filepath.SplitList(searchPath), func(dir string) bool { return t.words[dir+"/"+name] })
	})
}

func within(file, dir string) bool {
	return file == dir || strings.HasPrefix(file, strings.TrimSuffix(dir, "/")+"/")
}

// rootOf returns the tracked directory of a file, or "".
func (t *Task) rootOf(file string) string {
	for _, root := range t.Roots {
		if within(file, root) {
			return root
		}
	}
	return ""
}
