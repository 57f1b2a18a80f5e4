package plan

import (
	"path"
	"slices"
	"strings"

	"volant/controller/project/lang/playbook"
	"volant/internal/lazyregexp"
	"volant/internal/py/value"
)

// supplies is what earlier tasks create at apply. A task that fails in check mode for lack of it
// has no error.
type supplies struct {
	paths        map[string]supply
	names        map[string]bool // of accounts, units and programs
	packages     []string        // the distinctive words in the names of packages and services
	repositories bool
}

// supply is what a task creates at a path.
type supply uint8

const (
	aFile      supply = iota + 1
	aDirectory        // with its parents
	aTree             // and anything in it
)

var (
	packageSource = lazyregexp.New(`^/etc/(apt|yum\.repos\.d|dnf|zypp|apk)/`)
	packageWord   = lazyregexp.New(`[a-z]{3,}`)
	remover       = lazyregexp.New(`^\s*(\S*/)?rm(dir)?\s[^;&|\n]*$`)
	// commonPackageWords say nothing about what a package has.
	commonPackageWords = []string{"server", "client", "common", "core", "dev", "devel", "lib", "libs", "bin", "data", "utils", "tools", "python", "etc"}
)

// add notes an item that will or may change the host.
func (s *supplies) add(it *Item) {
	if s.paths == nil {
		s.paths, s.names = map[string]supply{}, map[string]bool{}
	}
	paths, names := it.subjects("dest", "path", "name", "pkg", "creates", "virtualenv")
	kind := aTree
	switch module := it.base(); {
	case it.state() == "absent":
		for _, name := range paths {
			delete(s.paths, name)
		}
		return
	case commands[module]:
		if it.knownReader() || it.onlyChecks() || remover.MatchString(it.commandLine()) {
			return
		}
		more, words := it.words()
		directories, _ := it.subjects("chdir")
		paths, names = slices.Concat(paths, more, directories), words
	case strings.HasSuffix(module, "_repository"):
		s.repositories = true
	case it.managesPackages() || module == "service":
		s.addPackages(names)
		return
	case module == "user":
		paths, _ = it.subjects("home")
		if paths == nil && len(names) == 1 {
			paths = []string{"/home/" + names[0]}
		}
		kind = aDirectory
	case module == "file" && it.state() == "directory":
		kind = aDirectory
	case module == "file" && !slices.Contains([]string{"touch", "link", "hard"}, it.state()):
		return
	case module == "copy" && len(it.Destinations) > 0:
		paths, kind = it.Destinations, aDirectory
	case it.reach() != tree, module == "get_url":
		kind = aFile
	}
	s.addPaths(paths, kind)
	for _, name := range names {
		s.names[name] = true
	}
}

func (s *supplies) addPaths(paths []string, kind supply) {
	for _, name := range paths {
		s.paths[name] = max(s.paths[name], kind)
		s.names[strings.TrimSuffix(path.Base(name), ".service")] = true
		s.repositories = s.repositories || packageSource.MatchString(name)
	}
}

func (s *supplies) addPackages(names []string) {
	for _, name := range names {
		s.repositories = s.repositories || strings.HasSuffix(name, "-release")
		for _, word := range packageWord.FindAllString(name, -1) {
			if !slices.Contains(commonPackageWords, word) {
				s.packages = append(s.packages, strings.TrimPrefix(word, "open"))
			}
		}
	}
}

func (s *supplies) hasPath(name string) bool {
	for other, kind := range s.paths {
		isParent := kind >= aDirectory && strings.HasPrefix(other, name+"/")
		isInside := kind == aTree && strings.HasPrefix(name, other+"/")
		if other == name || isParent || isInside {
			return true
		}
	}
	return false
}

func (s *supplies) hasName(name string) bool {
	template, _, isInstance := strings.Cut(name, "@")
	return s.names[strings.TrimSuffix(name, ".service")] || (isInstance && s.names[template+"@"])
}

// resemblesPackage reports whether a path or name has a word of an earlier package's name.
func (s *supplies) resemblesPackage(name string) bool {
	return slices.ContainsFunc(s.packages, func(word string) bool { return word != "" && strings.Contains(strings.ToLower(name), word) })
}

// These match the messages of modules.
var (
	lacksPackage = lazyregexp.New(`(?i)no package|unable to locate package|no match for argument|no available installation candidate`)
	lacksServer  = lazyregexp.New(`(?i)connection refused|unable to connect|can(no|')t connect|could not connect`)
	lacksName    = lazyregexp.New(`(?i)requested service ([^\s:]+)|\bunit (\S+) (?:not found|could not be found)|` +
		`\b(?:user|group) \W?([\w.-]+)\W? (?:does not exist|not found|unknown)|(?:look ?up|unknown) (?:user|group):? ([\w.-]+)|` +
		`required executable \W?([\w.-]+)|required Python library \(([^)]+)\)|unable to find any of ([\w.-]+)|` +
		`no such file or directory: b?'([\w.-]+)'`)
	lacksFile = lazyregexp.New(`(?i)does ?n[o']t exist|not found|no such file|is absent|must be an existing dir|could not find|` +
		`unable to change directory|is not a directory|could not open file`)
	absolutePath = lazyregexp.New(`(?:^|[\s'"(:=])(/[^\s'"():,/][^\s'"():,]*)`)
)

// lacking returns the paths and the names whose absence has failed an item. It returns neither for
// other errors.
func lacking(it *Item, message string) (paths, names []string) {
	if m := lacksName.FindStringSubmatch(message); m != nil {
		return nil, []string{strings.Join(m[1:], "")}
	}
	switch {
	case strings.Contains(message, "user must exist"):
		return nil, playbook.TextList(it.Args.Lookup("user"))
	case lacksServer.MatchString(message):
		return nil, []string{it.base()}
	case !lacksFile.MatchString(message):
		return nil, nil
	}
	named, _ := it.subjects("dest", "path", "src", "chdir", "requirements")
	for _, name := range named { // these may have spaces
		if strings.Contains(name, " ") && strings.Contains(message, name) {
			return []string{name}, nil
		}
	}
	for _, m := range absolutePath.FindAllStringSubmatch(message, -1) {
		paths = append(paths, path.Clean(strings.TrimSuffix(m[1], ".")))
	}
	if paths == nil {
		paths, _ = it.subjects("chdir", "src")
	}
	return paths, nil
}

// explainFailure returns the caveat of an item that fails in check mode after earlier changes.
func (p *pending) explainFailure(it *Item, t *Trial) string {
	result, s := it.Outcome.Value, &p.supplies
	lines := []string{value.Str(result.Lookup("msg"))}
	for _, key := range []string{"stderr", "module_stderr"} {
		text, _ := result.Str(key)
		text = strings.TrimSpace(text)
		lines = append(lines, text[strings.LastIndexByte(text, '\n')+1:])
	}
	message := strings.Join(lines, "\n")
	own, _ := it.subjects("dest", "path", "name")
	paths, names := lacking(it, message)
	noPackage := it.managesPackages() && lacksPackage.MatchString(message+value.Str(result.Lookup("failures")))
	switch {
	case t.Findings.Obstacle != "" && p.touches(own, false) < tree:
		return caveatFails
	case lacksAptLibrary(it):
		return caveatPackage
	case noPackage && s.repositories, slices.ContainsFunc(paths, s.hasPath), slices.ContainsFunc(names, s.hasName):
		return caveatProvided
	case noPackage && p.command && p.broad:
		return caveatMayFail
	case noPackage || len(paths)+len(names) == 0:
		return caveatFails
	case slices.ContainsFunc(slices.Concat(paths, names), s.resemblesPackage):
		return caveatPackage
	case p.broad:
		return caveatMayFail
	}
	return caveatFails
}
