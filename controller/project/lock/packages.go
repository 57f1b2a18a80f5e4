package lock

import (
	"context"
	_ "embed" // for resolve_packages.py
	"encoding/json"
	"fmt"
	"net/url"
	"os"
	"slices"
	"strings"

	"volant/controller/project/compat"
	"volant/internal/lazyregexp"
)

//go:embed resolve_packages.py
var resolvePackages string

// gitRequirement matches a requirement of pip from git, and captures the repository and the ref.
var gitRequirement = lazyregexp.New(`git\+(\w+://[^/\s]*/[^@#\s]*)(?:@([^#\s]+))?`)

// supportedAnsible excludes the releases of ansible that are not based on a supported ansible-core.
const supportedAnsible = "ansible>=9"

// coreLine returns the requirement for a series or release of ansible-core.
func coreLine(core string) string {
	if core == compat.Named(core).String() {
		return corePackage + "==" + core + ".*"
	}
	return corePackage + "==" + core
}

// pipQuestion is the input of resolve_packages.py.
type pipQuestion struct {
	Wanted    pipRequirements   `json:"wanted"`
	Pins      []Entry           `json:"pins"`
	Installed map[string]string `json:"installed"` // versions that are preferred where there is no pin
	Pythons   []string          `json:"pythons"`
	Supported map[string]string `json:"supported"`
	Probe     bool              `json:"probe"` // only find out whether pip fails
}

// pipAnswer is the output of resolve_packages.py.
type pipAnswer struct {
	Packages    []Entry
	Python      []string
	Warnings    []string
	Gone        []string // installed packages whose version the index lacks
	Unbuildable []string // and those whose version cannot be built
}

func (r *resolver) askPip(ctx context.Context, question pipQuestion) (answer pipAnswer, err error) {
	text, err := json.Marshal(question)
	if err != nil {
		return answer, err
	}
	file, err := r.tempFile(".json", text)
	if err != nil {
		return answer, err
	}
	out, err := r.python(ctx, "exec(compile(sys.argv.pop(1), 'resolve_packages.py', 'exec'))", resolvePackages, file)
	if err != nil {
		return answer, fmt.Errorf("resolving Python packages: %w", err)
	}
	last := out[strings.LastIndex(out, "\n")+1:] // the others are progress
	if err := json.Unmarshal([]byte(last), &answer); err != nil {
		return answer, fmt.Errorf("reading pip's result: %w", err)
	}
	return answer, nil
}

// installedPackages returns the installed versions that a lock with a series of ansible-core starts
// from.
func (r *resolver) installedPackages(core string) map[string]string {
	versions := map[string]string{}
	for name, have := range r.toKeep(kindPackage) {
		versions[name] = have.version
	}
	key := entryKey{kindPackage, corePackage}
	switch have := versions[corePackage]; {
	case !compat.Comparable(have):
		r.reasons[key] = "Volant does not support that version"
	case compat.Named(have).String() != compat.Named(core).String():
		r.reasons[key] = "another series was selected"
	case r.request.CoreRequired && r.request.Core != compat.Named(core).String() && r.request.Core != have:
		r.reasons[key] = "another release was selected"
	default:
		return versions
	}
	delete(versions, corePackage)
	return versions
}

// packages resolves the Python packages with a series or release of ansible-core. supported has the
// versions of ansible-core that each collection supports.
func (r *resolver) packages(ctx context.Context, f *File, core string, supported map[string]string) error {
	wanted := r.project.python
	wanted.Constraints = append([]string{supportedAnsible}, wanted.Constraints...)
	wanted.Lines = []string{coreLine(core)}
	refs := map[string]string{} // by commit
	for _, line := range r.project.python.Lines {
		m := gitRequirement.FindStringSubmatch(line)
		for _, e := range r.old.Packages {
			address, _, _ := strings.Cut(e.Source, "#")
			if m != nil && address == Redact(m[1]) && e.Ref == m[2] && e.Type == typeGit {
				line = strings.Replace(line, m[0], "git+"+m[1]+"@"+e.Commit, 1)
				refs[e.Commit] = e.Ref
			}
		}
		wanted.Lines = append(wanted.Lines, line)
	}
	installed := r.installedPackages(core)
	pins := slices.DeleteFunc(slices.Concat(f.Packages, r.old.Packages), func(e Entry) bool { return e.Type != "" || installed[e.Name] == e.Version })
	answer, err := r.askPip(ctx, pipQuestion{Wanted: wanted, Pins: pins, Installed: installed, Pythons: compat.Named(core).Pythons(), Supported: supported})
	if err != nil {
		return err
	}
	for _, name := range answer.Gone {
		r.reasons[entryKey{kindPackage, name}] = reasonGone
	}
	for _, name := range answer.Unbuildable {
		r.reasons[entryKey{kindPackage, name}] = "that version cannot be built from its source"
	}
	for i := range answer.Packages {
		e := &answer.Packages[i]
		e.Source = r.project.python.asWritten(e.Source)
		if ref, ok := refs[e.Commit]; ok {
			e.Ref = ref
		}
		old, _ := find(r.old.Packages, e.Name)
		if e.Type == typeURL && old.Source == e.Source && !slices.Equal(old.Hashes, e.Hashes) {
			return r.old.errorAt(old.line, "%s has changed since it was locked. If you trust the new content, run `volant lock --upgrade %s`", e.Source, e.Name)
		}
	}
	for _, text := range answer.Warnings {
		r.request.Warn(text)
	}
	locked, _ := find(answer.Packages, corePackage)
	f.Packages, f.Python, f.Core = answer.Packages, answer.Python, locked.Version
	return nil
}

var (
	urlUser     = lazyregexp.New(`://[^/\s]*@`)
	pipVariable = lazyregexp.New(`\$\{[A-Z0-9_]+\}`)
)

// asWritten returns a source from pip's report as the requirements have it, without credentials.
// pip reports it with the values of variables, and without the user of ssh.
func (p pipRequirements) asWritten(source string) string {
	reported, fragment, _ := strings.Cut(source, "#")
	for _, line := range p.Lines {
		written, _, _ := strings.Cut(anyURL.FindString(line), "#")
		if m := gitRequirement.FindStringSubmatch(line); m != nil {
			written = m[1]
		}
		expanded := pipVariable.ReplaceAllStringFunc(written, os.ExpandEnv)
		if urlUser.ReplaceAllString(expanded, "://") == urlUser.ReplaceAllString(reported, "://") {
			return Redact(strings.TrimSuffix(written+"#"+fragment, "#"))
		}
	}
	return Redact(source)
}

// corePackages returns the packages that ansible-galaxy needs.
func (f *File) corePackages() []Entry {
	return slices.DeleteFunc(slices.Clone(f.Packages), func(e Entry) bool { return !e.ForCore })
}

// pipLine returns the requirement that installs exactly one package.
func (t *tools) pipLine(e Entry) string {
	line := e.Name + "==" + e.Version
	source := t.project.credentials.restore(e.Source)
	switch {
	case t.Offline != "", e.Type == "":
	case e.Type == typeGit:
		address, fragment, _ := strings.Cut(source, "#")
		line = strings.TrimSuffix("git+"+address+"@"+e.Commit+"#"+fragment, "#")
	case e.Type == typePath:
		line = e.Name + " @ " + (&url.URL{Scheme: "file", Path: inDir(t.project.dir, source)}).String()
	default:
		line = e.Name + " @ " + source
	}
	if e.Marker != "" {
		line += " ; " + e.Marker
	}
	for _, hash := range e.Hashes {
		line += " --hash=" + hash
	}
	return line
}

// installPackages installs exactly the given packages into the virtual environment.
func (t *tools) installPackages(ctx context.Context, packages []Entry) error {
	options := t.project.python.Options
	if t.Offline != "" {
		options = []string{"--no-index", fmt.Sprintf("--find-links %q", t.Offline)}
		packages = bundled(t.Offline, packages)
	}
	for _, hashed := range []bool{true, false} { // pip checks the hashes of all packages or none, and a commit has none
		var lines []string
		for _, e := range packages {
			if len(e.Hashes) > 0 == hashed {
				lines = append(lines, t.pipLine(e))
			}
		}
		if len(lines) == 0 {
			continue
		}
		file, err := t.tempFile(".txt", []byte(strings.Join(slices.Concat(options, lines), "\n")))
		if err != nil {
			return err
		}
		if err := t.pip(ctx, "install", "--quiet", "--no-deps", "--no-compile", "--ignore-installed", "--requirement", file); err != nil {
			return fmt.Errorf("installing Python packages: %w", err)
		}
	}
	return nil
}
