package modules

import (
	"context"
	"path/filepath"
	"strings"

	"volant/controller/project/compat"
	"volant/hostagent/modules/native"
	"volant/internal/argspec"
	"volant/internal/lazyregexp"
	"volant/internal/py"
	"volant/internal/py/value"
)

type gitArgs struct {
	Dest          *string  `arg:"dest,type=path"`
	Repo          string   `arg:"repo,required,alias=name"`
	Version       string   `arg:"version,default=HEAD"`
	Remote        string   `arg:"remote,default=origin"`
	Refspec       *string  `arg:"refspec"`
	Reference     *string  `arg:"reference"`
	Force         bool     `arg:"force,default=no"`
	Depth         *int64   `arg:"depth"`
	Clone         bool     `arg:"clone,default=yes"`
	Update        bool     `arg:"update,default=yes"`
	Verify        bool     `arg:"verify_commit,default=no"`
	Allowlist     []string `arg:"gpg_allowlist,default=,alias=gpg_whitelist"`
	AcceptKey     bool     `arg:"accept_hostkey,default=no"`
	AcceptNew     bool     `arg:"accept_newhostkey,default=no"`
	KeyFile       *string  `arg:"key_file,type=path"`
	SSHOpts       *string  `arg:"ssh_opts"`
	Executable    *string  `arg:"executable,type=path"`
	Bare          bool     `arg:"bare,default=no"`
	Recursive     bool     `arg:"recursive,default=yes"`
	Single        bool     `arg:"single_branch,default=no"`
	Track         bool     `arg:"track_submodules,default=no"`
	Umask         any      `arg:"umask,type=raw"`
	Archive       *string  `arg:"archive,type=path"`
	ArchivePrefix *string  `arg:"archive_prefix"`
	Separate      *string  `arg:"separate_git_dir,type=path"`
}

func gitRules(s *argspec.Spec) {
	s.MutuallyExclusive = [][]string{{"separate_git_dir", "bare"}, {"accept_hostkey", "accept_newhostkey"}}
	s.RequiredBy = []argspec.RequiredBy{{Key: "archive_prefix", Need: []string{"archive"}}}
}

var gitWithoutWhitelist = native.Option("gpg_allowlist", func(o *argspec.Option) { o.Aliases = nil })

// gitTask updates one working copy. It runs the same git commands as the Python module.
type gitTask struct {
	*native.Call
	ctx        context.Context
	a          *gitArgs
	bin        string
	repo, dest string
	dir        string // .git
	env        []string
	res        native.Result
	fresh      bool // there is no working copy yet
}

// plainRef is a version or remote that needs no quoting.
var plainRef = lazyregexp.New(`^[A-Za-z0-9_./+@:-]+$`)

// plainURL is a repository that needs no quoting.
var plainURL = lazyregexp.New(`^[A-Za-z0-9_./+@:~%=?&,][A-Za-z0-9_./+@:~%=?&,-]*$`)

// git is the git module. Rare options are left to the Python module.
func git(ctx context.Context, c *native.Call, a *gitArgs) (native.Result, error) {
	g := &gitTask{Call: c, ctx: ctx, a: a, res: value.DictOf("changed", false, "before", nil)}
	if err := g.covered(); err != nil {
		return nil, err
	}
	if g.fresh {
		return g.clone()
	}
	head, err := g.ask("rev-parse", "HEAD")
	if err != nil {
		return nil, err
	}
	before := strings.TrimRight(string(head.Stdout), "\n")
	if !a.Update {
		g.res.Set("before", before)
		g.res.Set("after", before)
		return g.res, nil
	}
	return g.update(before)
}

func (g *gitTask) covered() error {
	a := g.a
	switch {
	case a.Dest == nil || *a.Dest == "" || !a.Clone:
		return native.HandBack("no working copy")
	case a.Bare || a.Separate != nil || a.Archive != nil || a.Reference != nil || a.Refspec != nil || a.Umask != nil:
		return native.HandBack("an option requires more than a plain working copy")
	case a.AcceptNew || a.Track || len(a.Allowlist) > 0 || g.Params.Has("gpg_whitelist"):
		return native.HandBack("unsupported options")
	case !plainRef.MatchString(a.Version) || !plainRef.MatchString(a.Remote) || strings.HasPrefix(a.Version, "-") || strings.HasPrefix(a.Remote, "-"):
		return native.HandBack("the version or remote needs quoting")
	case strings.Contains(*a.Dest, "\x00") || a.Repo == "" || a.Repo == a.Remote:
		return native.HandBack("unsupported path")
	}
	g.bin = native.Deref(a.Executable)
	if g.bin == "" {
		var err error
		if g.bin, err = g.NeedBin("git"); err != nil {
			return err
		}
	}
	if strings.ContainsAny(g.bin, " '\"\\$~") {
		return native.HandBack("git's path needs quoting")
	}
	g.dest = filepath.Clean(g.AbsPath(*a.Dest))
	g.dir = filepath.Join(g.dest, ".git")
	g.repo = a.Repo
	if p := expandUser(g.Call, a.Repo); strings.HasPrefix(p, "/") {
		g.repo = "file://" + p
	}
	g.fresh = !native.Exists(g.dir)
	switch {
	case g.fresh && (g.Check || a.Single):
		return native.HandBack("there is no working copy")
	case !g.fresh && (!native.IsDir(g.dir) || !native.Exists(filepath.Join(g.dir, "config"))):
		return native.HandBack("unsupported working copy")
	case (g.fresh || g.depth() != "") && !plainURL.MatchString(g.repo):
		return native.HandBack("the repository needs quoting")
	}
	r, err := g.Run(g.ctx, &native.Command{Argv: []string{g.bin, "--version"}, Changes: native.NoLastingChange})
	if err != nil {
		return native.HandBack("cannot run git: %v", err)
	}
	if m := gitNumber.FindSubmatch(r.Stdout); r.RC != 0 || m == nil || string(m[1]) < "2" || len(m[1]) > 1 {
		return native.HandBack("unsupported git version")
	}
	l := g.Parsable(g.ctx)
	g.env = []string{"LANG=" + l, "LC_ALL=" + l, "LC_MESSAGES=" + l, "LC_CTYPE=" + l, "LANGUAGE=" + l, "GIT_SSH_COMMAND=" + g.ssh()}
	return nil
}

var gitNumber = lazyregexp.New(`^git version (\d+)\.\d`)

// ssh is the command that git uses to log in to a remote.
func (g *gitTask) ssh() string {
	a := g.a
	opts := g.Getenv("GIT_SSH_OPTS")
	given := a.SSHOpts
	if a.AcceptKey {
		s := "-o StrictHostKeyChecking=no"
		if given != nil {
			s = *given
			if !strings.Contains(s, "-o StrictHostKeyChecking=no") && !strings.Contains(s, "-o StrictHostKeyChecking=accept-new") {
				s += " -o StrictHostKeyChecking=no"
			}
		}
		given = &s
	}
	if given != nil {
		opts += " " + *given
	}
	add := func(have, text string) {
		if !strings.Contains(opts, have) {
			opts += text
		}
	}
	if a.AcceptKey {
		add("StrictHostKeyChecking=no", " -o StrictHostKeyChecking=no")
	}
	add("BatchMode=yes", " -o BatchMode=yes")
	if k := native.Deref(a.KeyFile); k != "" {
		add("-i "+k, "  -i "+k)
		add("IdentitiesOnly=yes", " -o IdentitiesOnly=yes")
	}
	cmd := "ssh"
	if v := g.Getenv("GIT_SSH_COMMAND"); v != "" {
		cmd = v
	}
	if v := g.Getenv("GIT_SSH"); v != "" {
		cmd = v
	}
	return cmd + " " + opts
}

// ask runs git in the working copy.
func (g *gitTask) ask(words ...string) (*native.Ran, error) {
	argv, dir := append([]string{g.bin}, words...), g.dest
	if g.fresh && !native.IsDir(dir) {
		dir = "" // as run_command does
	}
	r, err := g.Run(g.ctx, &native.Command{Argv: argv, Dir: dir, Env: g.env, Changes: g.changes()})
	if err != nil {
		return nil, native.CommandFailed(err, argv)
	}
	return r, nil
}

// need is ask for a command that must succeed.
func (g *gitTask) need(words ...string) (*native.Ran, error) {
	r, err := g.ask(words...)
	if err == nil && r.RC != 0 {
		return nil, native.FailedCommand(r, append([]string{g.bin}, words...))
	}
	return r, err
}

func (g *gitTask) update(before string) (native.Result, error) {
	a, res := g.a, g.res
	status, err := g.ask("status", "--porcelain")
	if err != nil {
		return nil, err
	}
	mods := false
	for _, l := range py.SplitLines(string(status.Stdout), false) {
		mods = mods || !strings.HasPrefix(l, "??")
	}
	res.Set("before", before)
	if mods {
		if !a.Force {
			return nil, native.Fail("Local modifications exist in the destination: "+g.dest+" (force=no).", "changed", false, "before", before)
		}
		if !g.Check {
			if _, err := g.need("reset", "--hard", "HEAD"); err != nil {
				return nil, err
			}
			res.Set("changed", true)
			res.Set("msg", "Local modifications exist in the destination: "+g.dest)
		}
	}
	moved, err := g.remote()
	if err != nil && mods && !g.Check {
		err = native.AfterChange(err)
	}
	if err != nil {
		return nil, err
	}
	res.Set("remote_url_changed", moved)
	if g.Check {
		return g.checked(before, moved)
	}
	fetch, err := g.fetching()
	if err != nil {
		return nil, err
	}
	r, err := g.ask(fetch...)
	if err != nil {
		return nil, err
	}
	if r.RC != 0 {
		cmd := value.ListOf(g.bin)
		for _, w := range fetch {
			cmd.Items = append(cmd.Items, w)
		}
		return nil, native.Fail("Failed to download remote objects and refs: "+string(r.Stdout)+" "+string(r.Stderr), "cmd", cmd)
	}
	if err := g.change(); err != nil {
		return nil, err
	}
	within, err := g.submodules()
	if err != nil {
		return nil, err
	}
	if within {
		res.Set("submodules_changed", true)
	}
	head, err := g.ask("rev-parse", "HEAD")
	if err != nil {
		return nil, err
	}
	after := strings.TrimRight(string(head.Stdout), "\n")
	res.Set("after", after)
	if before == after && !mods && !moved && !within {
		return res, nil
	}
	res.Set("changed", true)
	g.describeOverwritten(string(status.Stdout), before, after)
	if g.Diff && before != after {
		d, err := g.diff(before, after)
		if err != nil {
			return nil, err
		}
		res.Set("diff", d)
	}
	return res, nil
}

// remote sets the remote's URL, and reports whether it was a different one.
func (g *gitTask) remote() (bool, error) {
	r, err := g.ask("ls-remote", "--get-url", g.a.Remote)
	if err != nil {
		return false, err
	}
	if r.RC != 0 {
		return false, native.HandBack("git did not report the remote's URL")
	}
	url := strings.TrimRight(string(r.Stdout), "\n")
	if url == g.repo || g.unfrack(url) == g.unfrack(g.repo) {
		return false, nil
	}
	if g.Check {
		return url != "", nil
	}
	r, err = g.ask("remote", "set-url", g.a.Remote, g.repo)
	if err != nil {
		return false, err
	}
	if r.RC != 0 {
		return false, native.Fail("Failed to set a new url " + g.repo + " for " + g.a.Remote + ": " + string(r.Stdout) + " " + string(r.Stderr))
	}
	return true, nil
}

// unfrack makes a local path absolute, so that two can be compared. It is the Python
// module's unfrackgitpath.
func (g *gitTask) unfrack(s string) string {
	s = g.ArgEnv().ExpandPath(s)
	if !strings.HasPrefix(s, "/") {
		s = g.Cwd + "/" + s
	}
	return native.Realpath(s)
}

func expandUser(c *native.Call, s string) string {
	if strings.HasPrefix(s, "~") && !strings.Contains(s, "$") {
		return c.ArgEnv().ExpandPath(s)
	}
	return s
}

// checked is the result in check mode: what an update would do.
func (g *gitTask) checked(before string, moved bool) (native.Result, error) {
	v, after := g.a.Version, ""
	out, tag := "", false
	var err error
	if v == "HEAD" {
		branch, err := g.headBranch()
		if err != nil {
			return nil, err
		}
		words := []string{"ls-remote", g.a.Remote, "-h"}
		if compat.GitArgumentLists.In(g.Version) {
			words = append(words, "--")
		}
		r, err := g.need(append(words, "refs/heads/"+branch)...)
		if err != nil {
			return nil, err
		}
		out = string(r.Stdout)
	} else if out, err = g.refs("-h", "refs/heads/"+v); err != nil {
		return nil, err
	} else if !strings.Contains(out, v) {
		if out, err = g.refs("-t", "refs/tags/"+v); err != nil {
			return nil, err
		}
		if tag = strings.Contains(out, v); tag {
			if out, err = g.refs("-t", "refs/tags/"+v+"*"); err != nil {
				return nil, err
			}
		} else {
			after = v // it seems to be a commit
			if g.Has(compat.GitVerifiesCommit) {
				if _, err := g.need("fetch", "--dry-run", g.a.Remote, v); err != nil {
					return nil, err
				}
			}
		}
	}
	if after == "" {
		if out == "" {
			return nil, native.Fail("Could not determine remote revision for "+v, "stdout", "", "stderr", "", "rc", int64(0))
		}
		if tag {
			for _, l := range strings.Split(out, "\n") {
				if strings.HasSuffix(l, v+"^{}") {
					out = l
					break
				}
				if strings.HasSuffix(l, v) {
					out = l
				}
			}
		}
		after = strings.Fields(out)[0]
	}
	g.res.Set("changed", before != after || moved)
	g.res.Set("after", after)
	if g.Diff && before != after {
		return nil, native.HandBack("the diff requires commits that are not fetched")
	}
	return g.res, nil
}

// change switches to the version.
func (g *gitTask) change() error {
	v := g.a.Version
	lists := compat.GitArgumentLists.In(g.Version)
	var last []string
	if v == "HEAD" {
		branch, err := g.headBranch()
		if err != nil {
			return native.AfterChange(err)
		}
		msg := "Failed to checkout branch " + branch
		last = []string{"reset", "--hard", g.a.Remote + "/" + branch}
		if lists {
			msg += " HEAD"
		} else {
			last = append(last, "--")
		}
		if _, err := g.forced(branch, msg); err != nil {
			return err
		}
		v = "branch " + branch
	} else {
		out, err := g.refs("-h", "refs/heads/"+v)
		if err != nil {
			return err
		}
		last = []string{"checkout", "--force", v}
		if strings.Contains(out, v) {
			branches, err := g.branches()
			if err != nil {
				return err
			}
			local := false
			for _, b := range branches {
				local = local || b == v || b == "* "+v
			}
			if !local && g.depth() != "" {
				if err := g.deepBranch(v); err != nil {
					return err
				}
				local = true
			}
			if local {
				if last, err = g.enterBranch(v); err != nil {
					return err
				}
			} else {
				last = []string{"checkout", "--track", "-b", v, g.a.Remote + "/" + v}
			}
		}
	}
	r, err := g.ask(last...)
	if err != nil {
		return err
	}
	if r.RC != 0 {
		var cmd any = g.bin + " " + strings.Join(last, " ")
		if lists {
			cmd = value.Strings(append([]string{g.bin}, last...)...)
		}
		return native.Fail("Failed to checkout "+v, "stdout", string(r.Stdout), "stderr", string(r.Stderr), "rc", int64(r.RC), "cmd", cmd)
	}
	return g.verify()
}

// enterBranch checks out a local branch, and returns the command that moves it to the remote's.
func (g *gitTask) enterBranch(name string) ([]string, error) {
	upstream, careful := g.a.Remote+"/"+name, g.Has(compat.GitKeepsLocalCommits)
	msg := "Failed to checkout branch " + name
	if careful {
		msg = "Failed to checkout branch version " + name
	}
	out, err := g.forced(name, msg)
	switch {
	case err != nil:
		return nil, err
	case !careful || g.a.Force:
		return []string{"reset", "--hard", upstream}, nil
	case strings.Contains(out, "ahead") || strings.Contains(out, "diverged"):
		return nil, native.Fail("Unable to advance to " + upstream + " because local commits will be lost. Use `force: yes` to overwrite local commits.")
	}
	return []string{"merge", "--ff-only", upstream}, nil
}

// submodules brings the submodules up to the new version, and reports whether it had to.
func (g *gitTask) submodules() (bool, error) {
	if !g.a.Recursive {
		return false, nil
	}
	b, err := g.ReadEdited(filepath.Join(g.dest, ".gitmodules"))
	switch {
	case native.IsHandBack(err):
		return false, native.AfterChange(err)
	case err != nil:
		return false, nil
	}
	missing := false
	for line := range strings.Lines(string(b)) {
		line = strings.TrimSpace(line)
		if _, path, ok := strings.Cut(line, "="); ok && strings.HasPrefix(line, "path") {
			missing = missing || !native.Exists(filepath.Join(g.dest, strings.TrimSpace(path), ".git"))
		}
	}
	if !missing {
		if _, err := g.need("submodule", "foreach", g.bin, "fetch"); err != nil {
			return false, err
		}
		r, err := g.need("submodule", "status")
		if err != nil {
			return false, err
		}
		for _, l := range py.SplitLines(string(r.Stdout), false) {
			missing = missing || !strings.HasPrefix(l, " ")
		}
		if !missing {
			return false, nil
		}
	}
	if _, err := g.need("submodule", "sync"); err != nil {
		return false, err
	}
	words := []string{"submodule", "update", "--init", "--recursive"}
	if g.a.Force {
		words = append(words, "--force")
	}
	r, err := g.ask(words...)
	if err != nil {
		return false, err
	}
	if r.RC != 0 {
		return false, native.Fail("Failed to init/update submodules: " + string(r.Stdout) + string(r.Stderr))
	}
	return true, nil
}

// forced checks out ref and returns git's output. It fails with msg.
func (g *gitTask) forced(ref, msg string) (string, error) {
	r, err := g.ask("checkout", "--force", ref)
	if err != nil {
		return "", err
	}
	if r.RC != 0 {
		return "", native.Fail(msg, "stdout", string(r.Stdout), "stderr", string(r.Stderr), "rc", int64(r.RC))
	}
	return string(r.Stdout), nil
}

// diff is the difference between two versions. It fetches first, so that both are there.
func (g *gitTask) diff(before, after string) (*value.Dict, error) {
	if _, err := g.ask("fetch", "--tags", g.a.Remote); err != nil {
		return nil, err
	}
	r, err := g.ask("diff", before, after)
	if err != nil {
		return nil, err
	}
	text := string(r.Stdout)
	switch {
	case r.RC == 0 && text == "":
		text = ">> No visual differences between " + before + " and " + after
	case r.RC != 0:
		text = ">> Failed to get proper diff between " + before + " and " + after
		if len(r.Stderr) > 0 {
			text += ":\n>> " + string(r.Stderr)
		}
	}
	return value.DictOf("prepared", text), nil
}
