package lock

import (
	"cmp"
	"fmt"
	"iter"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"volant/internal/lazyregexp"
	"volant/internal/py/shlex"
)

// pipRequirements is the lines of pip's requirements files, with includes resolved.
type pipRequirements struct {
	Lines       []string `json:"requirements"`
	Constraints []string `json:"constraints"`
	Options     []string `json:"options"` // such as --index-url
}

var (
	pipComment    = lazyregexp.New(`(^|\s)#.*|\s--hash[= ]\S+`)
	pipInclude    = lazyregexp.New(`^(-r|--requirement|-c|--constraint)[ =]*(\S.*)$`)
	pipFindLinks  = lazyregexp.New(`^(-f|--find-links)[ =]*(\S.*)$`)
	pipEditable   = lazyregexp.New(`^(-e|--editable)[ =]*`)
	pipName       = lazyregexp.New(`^([A-Za-z0-9][\w.-]*) *($|[\[(<>=!~;@#])`)
	nameSeparator = lazyregexp.New(`[-_.]+`)
)

func (r *requirements) pipFile(name string) error { return r.pipFileInto(name, &r.python.Lines) }

// pipFile is a file that was read as requirements or as constraints. One file may be both.
type pipFile struct {
	name string
	into *[]string
}

func (r *requirements) pipFileInto(name string, lines *[]string) error {
	name = filepath.Clean(name)
	if slices.Contains(r.pipFiles, pipFile{name, lines}) {
		return nil
	}
	r.pipFiles, r.files = append(r.pipFiles, pipFile{name, lines}), append(r.files, name)
	text, err := r.readAgain(name)
	if err != nil {
		return err
	}
	return r.pipText(name, 1, string(text), lines)
}

// logicalLines yields the lines of a requirements file with their continuations, and their numbers.
// A comment does not continue.
func logicalLines(text string, first int) iter.Seq2[int, string] {
	return func(yield func(int, string) bool) {
		var joined strings.Builder
		start := first
		for i, line := range strings.Split(strings.ReplaceAll(text, "\r", "\n")+"\n", "\n") {
			part, continues := strings.CutSuffix(line, `\`)
			if strings.HasPrefix(strings.TrimSpace(line), "#") {
				part, continues = "", false
			}
			joined.WriteString(part)
			if continues {
				joined.WriteByte(' ')
				continue
			}
			if !yield(start, joined.String()) {
				return
			}
			joined.Reset()
			start = first + i + 1
		}
	}
}

// optionPath returns the file that the value of an option in the named file refers to. pip splits
// it as a shell does. A name with spaces also works without quotes.
func (r *requirements) optionPath(name, value string) string {
	value = pipVariable.ReplaceAllStringFunc(value, func(variable string) string { return cmp.Or(os.ExpandEnv(variable), variable) })
	whole := inDir(filepath.Dir(name), value)
	words, err := shlex.Split(value)
	if err != nil || len(words) == 0 || exists(inDir(r.dir, whole)) {
		return whole
	}
	return inDir(filepath.Dir(name), words[0])
}

// pipText adds the requirements in a text, which starts on the line first of the named file, to
// lines. pip validates them.
func (r *requirements) pipText(name string, first int, text string, lines *[]string) error {
	if r.places == nil {
		r.places = map[string]string{}
	}
	for number, line := range logicalLines(text, first) {
		line = strings.TrimSpace(pipComment.ReplaceAllString(line, ""))
		line = pipEditable.ReplaceAllString(line, "")
		include := pipInclude.FindStringSubmatch(line)
		switch {
		case line == "", line == "--require-hashes":
		case include != nil && !strings.Contains(include[2], "://"):
			into := lines
			if strings.Contains(include[1], "-c") {
				into = &r.python.Constraints
			}
			if err := r.pipFileInto(r.optionPath(name, include[2]), into); err != nil {
				return includedAt(name, number, err)
			}
		case include == nil && line[0] == '-':
			if m := pipFindLinks.FindStringSubmatch(line); m != nil && exists(inDir(r.dir, r.optionPath(name, m[2]))) {
				line = fmt.Sprintf("--find-links %q", r.optionPath(name, m[2]))
			}
			r.python.Options = append(r.python.Options, line)
		default:
			*lines = append(*lines, line)
			r.places[line] = fmt.Sprintf("%s:%d", name, number)
		}
	}
	if len(*lines) > maxEntries {
		return fmt.Errorf("%s: more than %d Python packages are required", name, maxEntries)
	}
	return nil
}

// normalize returns the name that pip compares.
func normalize(name string) string { return strings.ToLower(nameSeparator.ReplaceAllString(name, "-")) }

// requiredName returns the package that a line names, or "" for a URL or a path.
func requiredName(line string) string {
	m := pipName.FindStringSubmatch(line)
	if m == nil || strings.HasSuffix(m[1], ".whl") || strings.HasSuffix(m[1], ".gz") {
		return ""
	}
	return normalize(m[1])
}

const originComment = " # from the collection "

// development is what collections list for their own tests, and what the project decides itself.
var development = strings.Fields(`ansible ansible-base ansible-core ansible-lint ansible-test black coverage flake8 galaxy-importer mock
	molecule pycodestyle pylint pytest pytest-ansible pytest-cov pytest-forked pytest-mock pytest-xdist python tox voluptuous yaml yamllint`)

// addCollection adds the Python and system packages that the collection installed in dir needs.
// Its options for pip are ignored: a collection does not choose the package index.
func (r *requirements) addCollection(name, dir string) error {
	if excluded(r.exclude.Collections, name) {
		return nil
	}
	own := &requirements{dir: dir}
	readers := map[string]func(string) error{"requirements.txt": own.pipFile, "bindep.txt": own.systemFile}
	for _, file := range definitionFiles[:2] {
		if exists(filepath.Join(dir, "meta", file)) {
			readers = map[string]func(string) error{"meta/" + file: own.definition}
		}
	}
	for file, read := range readers {
		if !exists(filepath.Join(dir, file)) {
			continue
		}
		if err := read(file); err != nil {
			return fmt.Errorf("the collection %s: %w", name, err)
		}
	}
	for _, line := range own.python.Lines {
		required := requiredName(line)
		if !slices.Contains(development, required) && !excluded(r.exclude.Python, required) {
			r.python.Lines = append(r.python.Lines, line+originComment+name)
		}
	}
	for _, line := range own.system {
		if !forDevelopment(line) && !excluded(r.exclude.System, strings.Fields(line)[0]) {
			r.system = append(r.system, line)
		}
	}
	return nil
}

// forDevelopment reports whether a line of bindep.txt has only profiles such as test or doc.
func forDevelopment(line string) bool {
	_, selectors, _ := strings.Cut(line, "[")
	selectors, _, _ = strings.Cut(selectors, "]")
	profiles := slices.DeleteFunc(strings.Fields(selectors), func(s string) bool { return strings.Contains(s, "platform:") })
	return len(profiles) > 0 && !slices.ContainsFunc(profiles, func(profile string) bool {
		profile = strings.Trim(profile, "()")
		return profile == "default" || profile == "compile" || profile == "epel" || strings.HasPrefix(profile, "!")
	})
}

// excluded reports whether a list has a name. An item that starts with ~ is a regular expression.
func excluded(list []string, name string) bool {
	return slices.ContainsFunc(list, func(item string) bool {
		if pattern, ok := strings.CutPrefix(item, "~"); ok {
			matched, _ := regexp.MatchString("(?i)^(?:"+pattern+")$", name) // an invalid pattern matches nothing
			return matched
		}
		return normalize(item) == normalize(name)
	})
}
