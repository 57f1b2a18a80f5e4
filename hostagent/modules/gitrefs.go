package modules

import (
	"path/filepath"
	"strings"

	"volant/hostagent/modules/native"
	"volant/internal/py"
)

// refs lists the remote's refs of one kind, such as branches or tags, that match ref.
func (g *gitTask) refs(kind, ref string) (string, error) { return g.refsOf(g.a.Remote, kind, ref) }

// refsOf is refs of a remote by its name or URL.
func (g *gitTask) refsOf(remote, kind, ref string) (string, error) {
	r, err := g.need("ls-remote", remote, kind, ref)
	if err != nil {
		return "", err
	}
	return string(r.Stdout), nil
}

// headBranch is the branch that is checked out, or the remote's own when none is.
func (g *gitTask) headBranch() (string, error) {
	branches, err := g.branches()
	if err != nil {
		return "", err
	}
	file := filepath.Join(g.dir, "HEAD")
	for _, b := range branches {
		if strings.HasPrefix(b, "* ") && (strings.Contains(b, "no branch") || strings.Contains(b, "detached from") || strings.Contains(b, "detached at")) {
			file = filepath.Join(g.dir, "refs", "remotes", g.a.Remote, "HEAD")
		}
	}
	b, err := g.ReadEdited(file)
	if err != nil {
		return "", native.HandBack("reading HEAD: %v", err)
	}
	line, _, _ := strings.Cut(string(b), "\n")
	line = strings.Replace(line, "refs/remotes/"+g.a.Remote, "", 1)
	line = line[strings.LastIndexByte(line, ' ')+1:]
	parts := strings.SplitN(line, "/", 3)
	branch := parts[len(parts)-1]
	if strings.HasPrefix(branch, "-") { // git would read it as an option
		return "", native.Fail("Invalid branch name (" + branch + ") from " + file + " in " + g.a.Remote)
	}
	if !plainRef.MatchString(branch) {
		return "", native.HandBack("the branch needs quoting")
	}
	return branch, nil
}

func (g *gitTask) branches() ([]string, error) {
	r, err := g.ask("branch", "--no-color", "-a")
	if err != nil {
		return nil, err
	}
	if r.RC != 0 {
		return nil, native.Fail("Could not determine branch data - received "+string(r.Stdout), "stdout", string(r.Stdout), "stderr", string(r.Stderr))
	}
	var out []string
	for l := range strings.SplitSeq(string(r.Stdout), "\n") {
		if l = py.Strip(l); l != "" {
			out = append(out, l)
		}
	}
	return out, nil
}
