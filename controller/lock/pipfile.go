package lock

import (
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"volant/internal/lazyregexp"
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
	pipFindLinks  = lazyregexp.New(`^(-f|--find-links)[ =]*(\S+)$`)
	pipEditable   = lazyregexp.New(`^(-e|--editable)[ =]*`)
	pipName       = lazyregexp.New(`^([A-Za-z0-9][\w.-]*) *($|[\[(<>=!~;@])`)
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
	return r.pipText(name, string(text), lines)
}

// pipText adds the requirements in a text of the named file to lines. pip validates them.
func (r *requirements) pipText(name, text string, lines *[]string) error {
	for line := range strings.Lines(strings.ReplaceAll(text, "\\\n", " ")) {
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
			if err := r.pipFileInto(inDir(filepath.Dir(name), include[2]), into); err != nil {
				return fmt.Errorf("%s: %w", name, err)
			}
		case include == nil && line[0] == '-':
			if m := pipFindLinks.FindStringSubmatch(line); m != nil && exists(filepath.Join(r.dir, filepath.Dir(name), m[2])) {
				line = fmt.Sprintf("--find-links %q", filepath.Join(filepath.Dir(name), m[2]))
			}
			r.python.Options = append(r.python.Options, line)
		default:
			*lines = append(*lines, line)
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
