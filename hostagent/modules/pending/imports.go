package pending

import (
	"os"
	"path/filepath"
	"slices"
	"strings"

	"volant/internal/lazyregexp"
)

// maxImports bounds the files that are examined for one process.
const maxImports = 5000

var (
	importStatement = lazyregexp.New(`^(import|from|use|require|require_relative)[ (]([^#;]*)`)
	importedName    = lazyregexp.New(`[\w./:-]+`)
	phpFile         = lazyregexp.New(`["']([\w./-]+)[.]php["']`)

	// These lack the standard libraries, which are replaced together with their interpreters.
	perlPath = []string{
		"/usr/local/share/perl/*", "/usr/local/share/perl5/5*", "/usr/lib/*/perl5/5*", "/usr/*/perl5/vendor_perl", "/usr/*/perl5",
	}
	rubyPath = []string{
		"/usr/*/ruby/vendor_ruby", "/var/lib/gems/*/gems/*/lib", "/usr/share/rubygems-integration/*/gems/*/lib", "/usr/share/gems/gems/*/lib",
	}
)

// importer finds the modules of an interpreter's process without running its code.
type importer struct {
	root      string   // of the process
	locations []string // in search order
	suffixes  []string
	isPython  bool
	isNode    bool
	isPHP     bool
}

// newImporter returns nil if the process in dir has another interpreter.
func newImporter(dir, program, script string) *importer {
	im := &importer{root: dir + "/root", locations: []string{filepath.Dir(script)}}
	var patterns []string
	switch name := filepath.Base(program); {
	case strings.Contains(name, "python"):
		patterns, im.suffixes, im.isPython = pythonPath(dir, program), []string{"/__init__.py", ".py"}, true
	case strings.HasPrefix(name, "perl"):
		patterns, im.suffixes = perlPath, []string{".pm"}
	case strings.HasPrefix(name, "ruby"):
		patterns, im.suffixes = rubyPath, []string{".rb"}
	case strings.HasPrefix(name, "node"):
		patterns, im.suffixes, im.isNode = nodePath, nodeSuffixes, true
		im.locations = nil
	case strings.HasPrefix(name, "php"):
		patterns, im.suffixes, im.isPHP = []string{"/usr/share/php", "/usr/share/pear"}, []string{".php"}, true
	default:
		return nil
	}
	for _, pattern := range patterns {
		matches, _ := filepath.Glob(im.root + absolutePath(dir, pattern)) // then no match
		for _, match := range matches {
			im.locations = append(im.locations, strings.TrimPrefix(match, im.root))
		}
	}
	return im
}

// replacedImport returns an installed module that is newer than the process in dir, and that its
// script imports directly or through other modules.
func replacedImport(dir, program, script string) string {
	im := newImporter(dir, program, script)
	if im == nil || !im.isFile(script) {
		return ""
	}

	files, seen := []string{script}, map[string]bool{}
	for i := 0; i < min(len(files), maxImports); i++ {
		if isBelow(files[i], systemDirs) && isNewerThanProcess(dir, files[i]) {
			return files[i]
		}
		for _, name := range im.namesIn(files[i]) {
			if seen[name] {
				continue
			}
			seen[name] = true
			if file := im.find(name); file != "" && !slices.Contains(files, file) {
				files = append(files, file)
			}
		}
	}
	return ""
}

// namesIn returns the words of a file's import statements as paths without a suffix. Those of
// relative imports are absolute.
func (im *importer) namesIn(file string) (names []string) {
	text, _ := readHead(im.root + file) // it may have been removed
	if im.isNode {
		return im.nodeNames(file, text)
	}
	if im.isPHP {
		return phpNames(file, text)
	}
	for line := range strings.Lines(text) {
		statement := importStatement.FindStringSubmatch(strings.TrimSpace(line))
		if statement == nil {
			continue
		}
		keyword, words := statement[1], importedName.Regexp().FindAllString(statement[2], -1)
		for i, word := range words {
			switch {
			case im.isPython && keyword == "from" && i > 0:
				names = append(names, pythonNames(file, words[0]+"/"+word)...)
			case im.isPython:
				names = append(names, pythonNames(file, word)...)
			case keyword == "require_relative":
				names = append(names, filepath.Join(filepath.Dir(file), word))
			default:
				names = append(names, strings.ReplaceAll(word, "::", "/"))
			}
		}
	}
	return names
}

// phpNames returns the scripts that a file names, as in require or an autoloader's list. Each may
// be relative to __DIR__.
func phpNames(file, text string) (names []string) {
	for _, match := range phpFile.Regexp().FindAllStringSubmatch(text, -1) {
		names = append(names, match[1], filepath.Join(filepath.Dir(file), match[1]))
	}
	return names
}

// pythonNames returns the paths of a module that a file imports, and of its parent packages.
func pythonNames(file, module string) (names []string) {
	path := ""
	if dots := len(module) - len(strings.TrimLeft(module, ".")); dots > 0 {
		path = file + strings.Repeat("/..", dots)
	}
	for part := range strings.FieldsFuncSeq(module, func(c rune) bool { return c == '.' || c == '/' }) {
		path = filepath.Join(path, part)
		names = append(names, path)
	}
	return names
}

// find returns the file for a result of namesIn, or "".
func (im *importer) find(name string) string {
	locations := im.locations
	if filepath.IsAbs(name) {
		locations = []string{"/"}
	}
	for _, location := range locations {
		for _, suffix := range im.suffixes {
			if file := filepath.Join("/", location, name+suffix); im.isFile(file) {
				return file
			}
		}
	}
	return ""
}

func (im *importer) isFile(path string) bool {
	info, err := os.Stat(im.root + path)
	return err == nil && info.Mode().IsRegular()
}
