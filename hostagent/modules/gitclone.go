package modules

import (
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"volant/hostagent/modules/native"
	"volant/hostagent/undo/resource"
	"volant/internal/py/value"
	"volant/wire"
)

// depth is how many commits to fetch, "" for all.
func (g *gitTask) depth() string {
	if g.a.Depth == nil || *g.a.Depth == 0 {
		return ""
	}
	return strconv.FormatInt(*g.a.Depth, 10)
}

// changes is Command.Changes for git. A clone has described its directory. Package runner
// describes an update, as it does for the Python module.
func (g *gitTask) changes() []resource.Change {
	if g.fresh && !g.a.AcceptKey {
		return native.NoLastingChange
	}
	return nil
}

// describeOverwritten tells undo if an update has replaced an untracked file, which going back to
// the old commit would delete. status is the output of git status before the update.
func (g *gitTask) describeOverwritten(status, before, after string) {
	if g.Describe == nil || before == after || !strings.Contains(status, "?? ") {
		return
	}
	added, err := g.need("diff-tree", "-r", "--name-only", "--diff-filter=A", before, after)
	if err != nil { // then undo cannot compare the commits either
		return
	}

	untracked := map[string]bool{}
	for line := range strings.Lines(status) {
		if name, ok := strings.CutPrefix(line, "?? "); ok {
			untracked[strings.Trim(name, "\"/\n")] = true
		}
	}
	for line := range strings.Lines(string(added.Stdout)) {
		for name := strings.Trim(line, "\"/\n"); name != "."; name = filepath.Dir(name) {
			if untracked[name] {
				why := "the update wrote to the untracked path " + name + ", which was not saved"
				g.Describe(resource.Change{Kind: wire.ChangeCheckout, Name: native.Realpath(g.dest), Irreversible: why})
				return
			}
		}
	}
}

// clone makes the working copy.
func (g *gitTask) clone() (native.Result, error) {
	a, parent := g.a, filepath.Dir(g.dest)
	if err := g.ActAll(append(g.NewParents(g.dest), resource.Tree(native.Realpath(g.dest)))); err != nil {
		return nil, err
	}
	_ = os.MkdirAll(parent, 0o777) // git reports a clearer error
	words := []string{"clone", "--origin", a.Remote}
	branch, err := g.refsOf(g.repo, "-h", "refs/heads/"+a.Version)
	if err != nil {
		return nil, err
	}
	named := strings.Contains(branch, a.Version)
	if !named {
		tag, err := g.refsOf(g.repo, "-t", "refs/tags/"+a.Version)
		if err != nil {
			return nil, err
		}
		named = strings.Contains(tag, a.Version)
	}
	if d := g.depth(); d != "" {
		switch {
		case a.Version == "HEAD":
			words = append(words, "--depth", d)
		case named:
			words = append(words, "--depth", d, "--branch", a.Version)
		default:
			g.Warnings = append(g.Warnings, "Ignoring depth argument. Shallow clones are only available for HEAD, branches, tags or in combination with refspec.")
		}
	}
	argv := append(append([]string{g.bin}, words...), g.repo, g.dest)
	r, err := g.Run(g.ctx, &native.Command{Argv: argv, Dir: parent, Env: g.env, Changes: g.changes()})
	switch {
	case err != nil:
		return nil, native.CommandFailed(err, argv)
	case r.RC != 0:
		return nil, native.FailedCommand(r, argv)
	}
	if err := g.verify(); err != nil {
		return nil, err
	}
	if err := g.change(); err != nil {
		return nil, native.AfterChange(err)
	}
	within, err := g.submodules()
	if err != nil {
		return nil, err
	}
	if within {
		g.res.Set("submodules_changed", true)
	}
	head, err := g.ask("rev-parse", "HEAD")
	if err != nil {
		return nil, err
	}
	after := strings.TrimRight(string(head.Stdout), "\n")
	g.res.Set("after", after)
	g.res.Set("changed", true)
	if g.Diff {
		g.res.Set("diff", value.DictOf("prepared", ">> Newly checked out "+after))
	}
	return g.res, nil
}

// fetching returns the arguments of the command that fetches what the version needs.
func (g *gitTask) fetching() ([]string, error) {
	a, words := g.a, []string{"fetch"}
	refs, err := g.shallowRefs()
	if err != nil {
		return nil, err
	}
	if refs == nil {
		words = append(words, "--tags")
	} else {
		words = append(words, "--depth", g.depth())
	}
	if a.Force {
		words = append(words, "--force")
	}
	return append(append(words, a.Remote), refs...), nil
}

// shallowRefs are the refs to fetch where a depth is given, nil for all.
func (g *gitTask) shallowRefs() ([]string, error) {
	if g.depth() == "" {
		return nil, nil
	}
	v := g.a.Version
	now, err := g.headBranch()
	switch {
	case native.IsHandBack(err) && v != "HEAD" && !native.Exists(filepath.Join(g.dir, "refs", "remotes", g.a.Remote, "HEAD")):
		now = "" // a clone of a tag alone is on no branch
	case err != nil:
		return nil, err
	}
	if v == "HEAD" {
		return []string{now}, nil
	}
	out, err := g.refsOf(g.repo, "-h", "refs/heads/"+v)
	if err != nil {
		return nil, err
	}
	if strings.Contains(out, v) {
		tracked := "+refs/heads/" + v + ":refs/remotes/" + g.a.Remote + "/" + v
		if now != v {
			return []string{"+refs/heads/" + v + ":refs/heads/" + v, tracked}, nil
		}
		return []string{tracked}, nil
	}
	if out, err = g.refsOf(g.repo, "-t", "refs/tags/"+v); err != nil || !strings.Contains(out, v) {
		return nil, err
	}
	return []string{"+refs/tags/" + v + ":refs/tags/" + v}, nil
}

// deepBranch fetches a branch that a shallow clone lacks.
func (g *gitTask) deepBranch(v string) error {
	r, err := g.ask("fetch", "--depth="+g.depth(), g.a.Remote, "+refs/heads/"+v+":refs/heads/"+v, "+refs/heads/"+v+":refs/remotes/"+g.a.Remote+"/"+v)
	if err == nil && r.RC != 0 {
		err = native.Fail("Failed to fetch branch from remote: "+v, "stdout", string(r.Stdout), "stderr", string(r.Stderr), "rc", int64(r.RC))
	}
	return err
}

// verify checks the signature of the version, where that is asked for.
func (g *gitTask) verify() error {
	if !g.a.Verify {
		return nil
	}
	r, err := g.ask("for-each-ref", "refs/tags/", "--format", "%(objecttype):%(refname:short)")
	if err != nil {
		return err
	}
	if r.RC != 0 {
		return native.Fail("Could not determine tag data - received "+string(r.Stdout), "stdout", string(r.Stdout), "stderr", string(r.Stderr))
	}
	how := "verify-commit"
	if slices.Contains(strings.Split(string(r.Stdout), "\n"), "tag:"+g.a.Version) {
		how = "verify-tag"
	}
	if r, err = g.ask(how, g.a.Version); err == nil && r.RC != 0 {
		err = native.Fail(`Failed to verify GPG signature of commit/tag "`+g.a.Version+`"`, "stdout", string(r.Stdout), "stderr", string(r.Stderr), "rc", int64(r.RC))
	}
	return err
}
