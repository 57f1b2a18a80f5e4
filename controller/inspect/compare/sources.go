package compare

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"volant/controller/project/lock"
	"volant/controller/project/plugins"
	"volant/internal/py/pyjson"
)

// The origins of what ansible-playbook uses in a project with a lock.
const (
	FromInstalled = "installed"
	FromLock      = "lock"
)

// Sources say what ansible-playbook uses in place of the content of a lock, which Volant uses.
type Sources struct {
	// Python is the origin of ansible-core and the other Python packages.
	Python string   `json:"python"`
	Parts  []Source `json:"roles_and_collections"`

	ownCore bool // see SourceOptions
	copies  []*copies
	// paths makes the records of both engines name the same directories.
	paths   *strings.Replacer
	environ []string
}

// Source is a role or collection of the lock.
type Source struct {
	Kind string `json:"kind"`
	Name string `json:"name"`
	From string `json:"from"`
	// Path and Version are those of an installed copy.
	Path           string `json:"path,omitempty"`
	Version        string `json:"version,omitempty"`
	LockedVersion  string `json:"locked_version,omitempty"`
	ContentDiffers bool   `json:"content_differs"`
}

// SourceOptions are the input of FindSources.
type SourceOptions struct {
	Environment  string // the directory of the lock's environment
	LockedCore   bool   // ansible-playbook is that of the environment
	OwnCore      bool   // Volant uses the ansible-core of a setting instead of that of the environment
	Search       *plugins.SearchPaths
	PlaybookDirs []string
	// Links is an empty directory. It receives links to the parts of the lock that are not
	// installed.
	Links string
}

// FindSources looks for each role and collection of a lock where ansible-playbook would.
func FindSources(opt SourceOptions) (*Sources, error) {
	s := &Sources{Python: FromInstalled, Parts: []Source{}, ownCore: opt.OwnCore}
	if opt.LockedCore {
		s.Python = FromLock
	}
	// The PATH of a task on the controller starts with the environment only under Volant.
	const pathKey = `"PATH": "`
	replacements := []string{pathKey + inJSON(filepath.Join(opt.Environment, "bin")+":"), pathKey}
	for _, locked := range lock.Parts(opt.Environment) {
		used, err := s.add(locked, opt)
		if err != nil {
			return nil, err
		}
		replacements = append(replacements, spelling(used)+"/", spelling(locked)+"/") // in positions
		from, to := inJSON(spelling(used)), inJSON(spelling(locked))
		replacements = append(replacements, from+"/", to+"/", from+`"`, to+`"`)
	}
	s.paths = strings.NewReplacer(replacements...)
	s.environ = []string{
		"ANSIBLE_ROLES_PATH=" + strings.Join(append(slices.Clip(opt.Search.Roles), opt.Links), ":"),
		"ANSIBLE_COLLECTIONS_PATH=" + strings.Join(append(slices.Clip(opt.Search.Collections), opt.Links), ":"),
	}
	return s, nil
}

// add chooses the copy of a part for ansible-playbook. It returns the copy that only that engine
// uses, or else locked.
func (s *Sources) add(locked lock.Part, opt SourceOptions) (lock.Part, error) {
	var adjacent []string // both engines search these first
	for _, dir := range opt.PlaybookDirs {
		adjacent = append(adjacent, filepath.Join(dir, locked.Kind+"s"))
	}
	configured := slices.Concat(opt.Search.Collections, opt.Search.Packages)
	if locked.IsRole() {
		configured = slices.Concat(opt.Search.Roles, opt.PlaybookDirs)
	}
	source := Source{Kind: locked.Kind, Name: locked.Name, From: FromLock, LockedVersion: locked.Version()}
	installed, found := locked.Find(slices.Concat(adjacent, configured))
	if !found || realPath(installed.Dir) == realPath(locked.Dir) {
		s.Parts = append(s.Parts, source)
		link := locked.At(opt.Links)
		if err := os.MkdirAll(filepath.Dir(link.Dir), 0o700); err != nil {
			return link, err
		}
		return link, os.Symlink(locked.Dir, link.Dir)
	}
	source.From, source.Path, source.Version = FromInstalled, installed.Dir, installed.Version()
	source.ContentDiffers = !locked.SameContent(installed)
	s.Parts = append(s.Parts, source)
	if _, shared := locked.Find(adjacent); shared {
		return locked, nil
	}
	if source.ContentDiffers {
		s.copies = append(s.copies, &copies{installed: spelling(installed), locked: spelling(locked), files: map[string]*alignment{}})
	}
	return installed, nil
}

// spelling returns the directory of a part as the engines write it. They resolve the links to
// roles.
func spelling(p lock.Part) string {
	if p.IsRole() {
		return realPath(p.Dir)
	}
	return p.Dir
}

func realPath(path string) string {
	if resolved, err := filepath.EvalSymlinks(path); err == nil {
		return resolved
	}
	return path
}

// inJSON returns a text as it appears inside a string of a record.
func inJSON(s string) string {
	encoded, _ := pyjson.Encode(s) // every text can be encoded
	return string(encoded[1 : len(encoded)-1])
}

// Environ returns the variables that make ansible-playbook use the sources.
func (s *Sources) Environ() []string { return s.environ }

// unify replaces the directories of installed copies in a record by those of the lock. s may be
// nil.
func (s *Sources) unify(encoded []byte) []byte {
	if s == nil {
		return encoded
	}
	return []byte(s.paths.Replace(string(encoded)))
}

// sources writes what ansible-playbook has used.
func (p *page) sources() {
	if p.Sources == nil {
		return
	}
	used := lock.Name
	if p.Sources.ownCore {
		used = "only the roles and collections of " + used
	}
	p.heading("Volant used " + used + ". ansible-playbook used:")
	origin := map[string]string{FromInstalled: "as installed", FromLock: "from the lock"}
	p.item(0, "ansible-core and Python packages "+origin[p.Sources.Python])
	names := map[string][]string{}
	for _, s := range p.Sources.Parts {
		otherVersion := s.Version != "" && s.LockedVersion != "" && s.Version != s.LockedVersion
		if !otherVersion && !s.ContentDiffers {
			names[s.From] = append(names[s.From], s.Name)
			continue
		}
		content := "the same content"
		if s.ContentDiffers {
			content = "other content"
		}
		p.item(0, fmt.Sprintf("the %s %s as installed in %s (version %s); the lock has %s (version %s)", s.Kind, p.literal(s.Name),
			p.literal(s.Path), p.literal(cmp.Or(s.Version, "unknown")), content, p.literal(cmp.Or(s.LockedVersion, "unknown"))))
	}
	p.names("as installed, and equal to the lock: ", names[FromInstalled])
	p.names("from the lock, because they are not installed: ", names[FromLock])
}

func (p *page) names(title string, names []string) {
	if len(names) == 0 {
		return
	}
	shown := limited(p, names, shownDifferences)
	line := title + p.literal(strings.Join(shown, ", "))
	if more := len(names) - len(shown); more > 0 {
		line += fmt.Sprintf(" and %d more", more)
	}
	p.item(0, line)
}
