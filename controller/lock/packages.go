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

	"volant/controller/compat"
	"volant/internal/lazyregexp"
)

//go:embed resolve_packages.py
var resolvePackages string

// gitRequirement matches a requirement of pip from git, and captures the repository and the ref.
var gitRequirement = lazyregexp.New(`git\+(\w+://[^/\s]*/[^@#\s]*)(?:@([^#\s]+))?`)

// packages resolves the Python packages with a series or release of ansible-core. supported has the
// versions of ansible-core that each collection supports.
func (r *resolver) packages(ctx context.Context, f *File, core string, supported map[string]string) error {
	wanted := r.project.python
	wanted.Constraints = append([]string{"ansible>=9"}, wanted.Constraints...) // older ones are not based on a supported core
	wanted.Lines = []string{corePackage + "==" + core}
	if core == compat.Named(core).String() {
		wanted.Lines[0] += ".*"
	}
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
	pins := slices.DeleteFunc(slices.Concat(f.Packages, r.old.Packages), func(e Entry) bool { return e.Type != "" })
	question, err := json.Marshal(map[string]any{"wanted": wanted, "pins": pins, "pythons": compat.Named(core).Pythons(), "supported": supported})
	if err != nil {
		return err
	}
	file, err := r.tempFile(".json", question)
	if err != nil {
		return err
	}
	out, err := r.python(ctx, "exec(compile(sys.argv.pop(1), 'resolve_packages.py', 'exec'))", resolvePackages, file)
	if err != nil {
		return fmt.Errorf("resolving Python packages: %w", err)
	}
	var answer struct {
		Packages []Entry
		Python   []string
		Warnings []string
	}
	if err := json.Unmarshal([]byte(out), &answer); err != nil {
		return fmt.Errorf("reading pip's result: %w", err)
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
