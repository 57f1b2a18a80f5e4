package modules

import (
	"fmt"
	"testing"

	"volant/controller/project/compat"
	"volant/hostagent/modules/sandbox"
	"volant/internal/py/value"
	"volant/internal/testkit/testneed"
)

func TestGitIsThePythonModule(t *testing.T) {
	testneed.Programs(t, "git")
	const id = "export GIT_AUTHOR_NAME=a GIT_AUTHOR_EMAIL=a@b GIT_COMMITTER_NAME=a GIT_COMMITTER_EMAIL=a@b GIT_AUTHOR_DATE=2020-01-01T00:00:00Z GIT_COMMITTER_DATE=2020-01-01T00:00:00Z GIT_CONFIG_NOSYSTEM=1 GIT_TEMPLATE_DIR=; "
	made := t.TempDir()
	sandbox.Shell(id+`git init -q -b main up; cd up; echo 1 >f; git add f; git commit -qm one; git tag v1; git tag -a -m two v2; git branch dev; git checkout -q dev; echo 2 >f; git commit -qam dev; git checkout -q main`)(t, made)
	origin := sandbox.Shell("cp -a " + made + "/up .")
	clone := cached(t, all(origin, sandbox.Shell(id+`git clone -q "file://$PWD/up" w`)))
	ahead := cached(t, all(clone, sandbox.Shell(id+`cd up; echo 3 >f; git commit -qam three`)))
	arg := func(kv ...any) *value.Dict {
		a := value.DictOf("repo", "file://@D/up", "dest", "@D/w")
		a.Update(value.DictOf(kv...))
		return a
	}
	d := newDiffer(t)
	d.gitState = true
	d.env = append(d.env, "GIT_ALLOW_PROTOCOL=file", "GIT_CONFIG_NOSYSTEM=1", "GIT_TEMPLATE_DIR=")
	d.test(t, "git", []diffCase{
		{name: "up to date", args: arg(), setup: clone},
		{name: "path as repo", args: arg("repo", "@D/up"), setup: clone},
		{name: "no update", args: arg("update", false), setup: ahead},
		{name: "local commit", args: arg("version", "main"), setup: all(clone, sandbox.Shell(id+`cd w; echo 4 >f; git commit -qam four`)), handBackCheck: true, once: true},
		{name: "branch behind", args: arg("version", "main"), setup: ahead, handBackCheck: true, once: true},
		{name: "branch up to date", args: arg("version", "main"), setup: clone},
		{name: "other branch", args: arg("version", "dev"), setup: clone, handBackCheck: true},
		{name: "tag", args: arg("version", "v1"), setup: clone},
		{name: "annotated tag", args: arg("version", "v2"), setup: clone},
		{name: "tag there", args: arg("version", "v1"), setup: all(clone, sandbox.Shell("git -C w checkout -q v1"))},
		{name: "no such version", args: arg("version", "none"), setup: clone, handBackCheck: true},
		{name: "local changes", args: arg(), setup: all(clone, sandbox.Shell("echo x >w/f"))},
		{name: "local changes, force", args: arg("force", true), setup: all(clone, sandbox.Shell("echo x >w/f"))},
		{name: "new file", args: arg(), setup: all(clone, sandbox.Shell("echo x >w/g"))},
		{name: "other URL", args: arg(), setup: all(clone, sandbox.Shell("cp -r up up2; git -C w remote set-url origin \"file://$PWD/up2\""))},
		{name: "SSH options", args: arg("accept_hostkey", true, "key_file", "/x", "ssh_opts", "-o A=b"), setup: clone},
		{name: "origin is gone", args: arg("version", "main"), setup: all(clone, sandbox.Shell("mv up up2"))},
		{name: "remote's name", args: arg("remote", "mine"), setup: all(clone, sandbox.Shell("git -C w remote rename origin mine 2>/dev/null"))},
		{name: "no such remote", args: arg("remote", "mine"), setup: clone},
		{name: "clone", args: arg(), setup: origin, handBackCheck: true},
		{name: "clone a branch", args: arg("version", "dev"), setup: origin, handBackCheck: true},
		{name: "clone a tag", args: arg("version", "v2"), setup: origin, handBackCheck: true},
		{name: "clone what is not there", args: arg("repo", "file://@D/none"), setup: origin, handBackCheck: true},
		{name: "clone a version that is not there", args: arg("version", "none"), setup: origin, handBackCheck: true},
		{name: "clone into a directory that is not empty", args: arg(), setup: all(origin, sandbox.Shell("mkdir w; echo x >w/f")), handBackCheck: true},
		{name: "clone, depth", args: arg("depth", int64(1)), setup: origin, handBackCheck: true},
		{name: "clone a branch, depth", args: arg("depth", int64(1), "version", "dev"), setup: origin, handBackCheck: true},
		// With the fix, the Python module crashes when it updates this clone. The native one does not.
		{name: "clone a tag, depth", args: arg("depth", int64(1), "version", "v1"), setup: origin, handBackCheck: true, once: compat.GitArgumentLists.In(d.version)},
		{name: "clone and verify", args: arg("verify_commit", true), setup: origin, handBackCheck: true},
		{name: "bare", args: arg("bare", true), setup: origin, handBack: true, once: true},
		{name: "depth", args: arg("depth", int64(1)), setup: clone},
		{name: "depth, other branch", args: arg("depth", int64(1), "version", "dev"), setup: clone, handBackCheck: true},
		{name: "depth, tag", args: arg("depth", int64(1), "version", "v2"), setup: clone},
		{name: "verify a tag", args: arg("verify_commit", true, "version", "v2"), setup: clone},
		{name: "no clone", args: arg("clone", false), setup: clone, handBack: true, once: true},
		{name: "two of one kind", args: arg("accept_hostkey", true, "accept_newhostkey", true)},
		{name: "prefix without archive", args: arg("archive_prefix", "x")},
		{name: "no repo", args: value.DictOf("dest", "/x")},
	})
	d.noDiff = true
	d.test(t, "git", []diffCase{
		{name: "new commits", args: arg(), setup: ahead},
		{name: "new commits, branch", args: arg("version", "main"), setup: ahead},
		{name: "new submodule", args: arg(), setup: all(clone, sandbox.Shell(id+`git init -q -b main sub; cd sub; echo s >s; git add s; git commit -qm s; cd ../up; export GIT_ALLOW_PROTOCOL=file; git submodule -q add "file://$PWD/../sub" sub; git commit -qm sub`)), once: true},
		{name: "submodule there", args: arg(), setup: all(clone, sandbox.Shell(id+`git init -q -b main sub; cd sub; echo s >s; git add s; git commit -qm s; cd ../up; export GIT_ALLOW_PROTOCOL=file; git submodule -q add "file://$PWD/../sub" sub; git commit -qm sub; cd ..; git -C w pull -q; git -C w submodule -q update --init; cd up; echo 4 >f; git commit -qam four`))},
		{name: "new commits, depth", args: arg("depth", int64(1)), setup: ahead},
		{name: "other branch, no diff", args: arg("version", "dev"), setup: clone},
	})
	d.noDiff = false
	d.test(t, "git", []diffCase{{name: "new commits with diff", args: arg(), setup: ahead, once: true, handBackCheck: true}})
}

func TestPackageFactsIsThePythonModule(t *testing.T) {
	d := newDiffer(t)
	d.python = systemPython(t, "apt")
	// Images of containers keep no cache of the package lists, which takes seconds to make.
	if sandbox.ErrUnavailable == nil {
		sandbox.New(t)
		dir := t.TempDir()
		mkfile("zz-test", fmt.Sprintf("Dir::Cache::pkgcache %q;\nDir::Cache::srcpkgcache %q;\n", dir+"/packages.bin", dir+"/sources.bin"), 0o644)(t, "/etc/apt/apt.conf.d")
	}
	d.test(t, "package_facts", []diffCase{
		{name: "all", args: value.DictOf(), once: true},
		{name: "apt", args: value.DictOf("manager", "APT"), once: true},
		{name: "rpm", args: value.DictOf("manager", "rpm"), handBack: true, once: true},
		{name: "bad strategy", args: value.DictOf("strategy", "x"), once: true},
	})
}
