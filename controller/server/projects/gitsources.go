package projects

import (
	"cmp"
	"path/filepath"
	"strings"

	"go.yaml.in/yaml/v4"
)

// gitSource is a role or collection that ansible-galaxy clones.
type gitSource struct {
	url     string
	version string // a branch, a tag, a commit or HEAD
}

// String identifies the source without the credentials in its URL.
func (g gitSource) String() string { return userinfo.ReplaceAllString(g.url, "$1") + " " + g.version }

// gitSources returns the git sources of a requirements file. Errors in it are left to ansible-galaxy.
// dir is the directory of the files that it includes, or "" in an included file.
func gitSources(dir, path string) (out []gitSource) {
	text, _ := readRequirements(path)
	var file struct{ Roles, Collections []yaml.Node }
	if yaml.Unmarshal(text, &file.Roles) != nil { // a list has only roles
		_ = yaml.Unmarshal(text, &file)
	}
	for i, n := range append(file.Roles, file.Collections...) {
		var e requirement
		if n.Decode(&e.Name) != nil {
			_ = n.Decode(&e) // what is wrong stays empty
		}
		source := e.collection
		if i < len(file.Roles) {
			source = e.role
		}
		if e.Include != "" && dir != "" {
			out = append(out, gitSources("", filepath.Join(dir, e.Include))...)
		} else if g := source(); strings.Contains(g.url, ":") || filepath.IsAbs(g.url) { // not a part of the project
			out = append(out, g)
		}
	}
	return out
}

// requirement is an entry of a requirements file. One that is a string has only a Name.
type requirement struct{ Name, Src, Scm, Source, Type, Version, Include string }

func (e requirement) role() gitSource {
	address, rest, _ := strings.Cut(cmp.Or(e.Src, e.Name), ",") // URL,VERSION,NAME
	version, _, _ := strings.Cut(rest, ",")
	url, git := strings.CutPrefix(address, "git+")
	onGitHub := strings.Contains(e.Src, "github.com") && strings.HasPrefix(url, "http") && !strings.HasSuffix(url, ".tar.gz")
	if !git && !onGitHub && e.Scm != "git" {
		return gitSource{}
	}
	return gitSource{url, cmp.Or(version, e.Version, "HEAD")}
}

func (e requirement) collection() gitSource {
	address := e.Name
	if e.Type == "git" {
		address = cmp.Or(e.Source, e.Name)
	} else if e.Type != "" || !strings.HasPrefix(address, "git+") && !strings.HasPrefix(address, "git@") {
		return gitSource{}
	}
	address, version, _ := strings.Cut(address, ",") // URL#DIRECTORY,VERSION
	url, _, _ := strings.Cut(strings.TrimPrefix(address, "git+"), "#")
	return gitSource{url, cmp.Or(version, strings.TrimPrefix(e.Version, "*"), "HEAD")}
}
