package settings

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"volant/internal/forge"
	"volant/internal/lazyregexp"
)

// Prefixes of the full names of branches and tags.
const (
	Branches = "refs/heads/"
	Tags     = "refs/tags/"
)

// Ref is a branch or a tag, by its short or its full name.
type Ref string

// notInRef matches what git does not allow in the name of a ref, or would read as an option or
// as an expression.
var notInRef = lazyregexp.New(`[ ~^:?*\[\\]|\.\.|@\{|//|^[-/]|[/.]$|(^|/)\.|\.lock(/|$)|^@?$`)

const maxRef = 250 // bytes

// UnmarshalText implements encoding.TextUnmarshaler.
func (r *Ref) UnmarshalText(text []byte) error {
	*r = Ref(text)
	if len(text) > maxRef || !utf8.Valid(text) || notInRef.MatchString(string(text)) || strings.ContainsFunc(string(text), invisible) ||
		strings.HasPrefix(r.Short(), "refs/") {
		return fmt.Errorf("%.100q is not the name of a branch or tag", text)
	}
	return nil
}

func invisible(r rune) bool { return !unicode.IsPrint(r) }

// Short returns the name without refs/heads/ or refs/tags/.
func (r Ref) Short() string {
	if name, ok := strings.CutPrefix(string(r), Branches); ok {
		return name
	}
	return strings.TrimPrefix(string(r), Tags)
}

// FullNames returns the full names that r may stand for.
func (r Ref) FullNames() []Ref {
	if r.Short() != string(r) {
		return []Ref{r}
	}
	return []Ref{Branches + r, Tags + r}
}

// RefPattern matches refs. * stands for any characters, including slashes.
type RefPattern string

// UnmarshalText implements encoding.TextUnmarshaler.
func (p *RefPattern) UnmarshalText(text []byte) error {
	*p = RefPattern(text)
	if new(Ref).UnmarshalText([]byte(strings.ReplaceAll(string(text), "*", "x"))) != nil {
		return fmt.Errorf("%.100q is not a pattern of branches or tags, such as release/* or refs/tags/v*", text)
	}
	return nil
}

// AllowsRef reports whether launch_refs has a pattern for a full name.
func (p Project) AllowsRef(full Ref) bool {
	flat := strings.NewReplacer("/", " ").Replace // path.Match stops at slashes, and refs have no spaces
	return slices.ContainsFunc(p.LaunchRefs, func(pattern RefPattern) bool {
		name := full.Short()
		if strings.HasPrefix(string(pattern), "refs/") {
			name = string(full)
		}
		ok, _ := path.Match(flat(string(pattern)), flat(name)) // * is the only special character
		return ok
	})
}

// ConfiguredRef returns the value of ref or branch. It is "" for the repository's default branch.
func (p Project) ConfiguredRef() Ref { return cmp.Or(p.Ref, Ref(p.Branch)) }

// Subdirectory is a clean path inside a repository. It is "" for the root.
type Subdirectory string

// UnmarshalText implements encoding.TextUnmarshaler.
func (d *Subdirectory) UnmarshalText(text []byte) error {
	clean := filepath.Clean(string(text))
	if !filepath.IsLocal(clean) || len(clean) > 1000 || strings.ContainsFunc(clean, invisible) || slices.Contains(strings.Split(clean, "/"), ".git") {
		return fmt.Errorf("%.100q is not a relative path inside the repository", text)
	}
	*d = Subdirectory(clean)
	if clean == "." {
		*d = ""
	}
	return nil
}

func (p Project) checkRepository() error {
	switch {
	case p.Ref != "" && p.Branch != "":
		return errors.New("set either ref or branch")
	case p.Git == "" && (p.Ref != "" || p.Directory != "" || len(p.LaunchRefs) > 0):
		return errors.New("ref, directory and launch_refs require git")
	}
	return nil
}

// CommitURL is the web address of a project's commits, with forge.Placeholder for the hash.
type CommitURL string

// UnmarshalText implements encoding.TextUnmarshaler. Its error does not quote the text, which may have a password.
func (c *CommitURL) UnmarshalText(text []byte) error {
	*c = CommitURL(text)
	u, err := url.Parse(string(text))
	if err != nil || len(text) > 1000 || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" || u.User != nil || !strings.Contains(string(text), forge.Placeholder) {
		return errors.New("expected an HTTP or HTTPS URL that contains " + forge.Placeholder + " and no credentials")
	}
	return nil
}
