package pending

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"volant/internal/updates"
)

func TestDnfOutputYieldsTheUpdates(t *testing.T) {
	const allowed = `
glibc.i686      2.34-2   baseos
glibc.x86_64    2.34-2   baseos
kernel.x86_64   5.14-30  baseos
a-package-with-a-long-name.noarch
                1:2-1    baseos
nodejs.x86_64   16.2-1   appstream
Obsoleting Packages
new.noarch      3-1      baseos
    old.noarch  1-1      @System
Security: kernel-5.14-20.x86_64 is an installed security update
`
	installed := parseInstalled(strings.ReplaceAll(`glibc i686 2.34-1 v
glibc x86_64 2.34-0 v
kernel x86_64 5.14-20 v
kernel x86_64 5.14-9 v
a-package-with-a-long-name x86_64 1:1-1 v
nodejs x86_64 0:16.1-1 v
old noarch 1-1 v
locked noarch 1-1 v
`, " ", "\t"))
	advisories := parseAdvisories(`cachedir: /tmp/x
RHSA-1 Important/Sec. glibc-2.34-1.x86_64   2024-01-02 00:00:00
RHSA-2 Low/Sec.       glibc-2.34-2.x86_64   2024-03-04 00:00:00
RHSA-3 Low/Sec.       kernel-5.14-20.x86_64 2024-01-02 00:00:00
RHSA-4 Low/Sec.       nodejs-18.1-1.x86_64  2024-01-02 00:00:00
Name     Type     Severity             Package              Issued
FEDORA-1 security Moderate locked-0:2-1.noarch 2024-01-02 00:00:00
FEDORA-2 bugfix   None   kernel-5.14-30.x86_64 2024-01-02 00:00:00
`)
	offers, ok := parseCheckUpdate(allowed)
	all, allOK := parseCheckUpdate("Upgrades\nlocked.noarch 2-1 baseos\n" + allowed)
	if !ok || !allOK {
		t.Fatal("the output of check-update was rejected, want it parsed")
	}
	date := time.Date(2024, 1, 2, 0, 0, 0, 0, time.UTC)
	want := []updates.Update{
		{Name: "glibc", Arch: "i686", Installed: "2.34-1", Available: "2.34-2"},
		{Name: "glibc", Arch: "x86_64", Installed: "2.34-0", Available: "2.34-2", Security: true, Since: date},
		{Name: "kernel", Arch: "x86_64", Installed: "5.14-20", Available: "5.14-30"},
		{Name: "a-package-with-a-long-name", Arch: "noarch", Installed: "1:1-1", Available: "1:2-1"},
		{Name: "nodejs", Arch: "x86_64", Installed: "16.1-1", Available: "16.2-1"},
		{Name: "new", Arch: "noarch", Installed: "1-1", Available: "3-1", Replaces: "old"},
		{Name: "locked", Arch: "noarch", Installed: "1-1", Available: "2-1", Security: true, Since: date, Blocked: updates.Held},
	}
	if diff := cmp.Diff(want, mergeUpdates(offers, all, installed, advisories)); diff != "" {
		t.Errorf("updates (-want +got):\n%s", diff)
	}
	if _, ok := parseCheckUpdate("This system is not registered.\n"); ok {
		t.Error("a message was parsed as an update, want it rejected")
	}
}

func TestReplacementCanBeASecurityUpdate(t *testing.T) {
	const fix = "Obsoleting Packages\nnew.noarch 3-1 baseos\n    old.noarch 1-1 @System\n"
	fixes, _ := parseCheckUpdate(fix)
	all, _ := parseCheckUpdate(fix + "tool2.noarch 2-1 baseos\n    tool.noarch 1-1 @System\n")
	got := mergeUpdates(all, all, nil, replacementAdvisories(fixes, nil))
	if len(got) != 2 || !got[0].Security || got[1].Security {
		t.Errorf("got %+v, want two updates, and only the first for security", got)
	}
}

func TestUpdateToAnotherArchitectureCanBeASecurityUpdate(t *testing.T) {
	installed := parseInstalled("tool\tx86_64\t1-1\tVendor\n")
	fixes, _ := parseCheckUpdate("tool.noarch 2-1 baseos\n")
	if got := mergeUpdates(fixes, fixes, installed, replacementAdvisories(fixes, installed)); len(got) != 1 || !got[0].Security {
		t.Errorf("got %+v, want one security update", got)
	}
}

func TestSecurityIsUnknownWithoutTheDistributionsAdvisories(t *testing.T) {
	installed := parseInstalled("rpm\tx\t1-1\tCentOS\nbash\tx\t1-1\tCentOS\ndocker\tx\t1-1\tDocker\n")
	for _, c := range []struct {
		offer      rpmPackage
		advisories map[string]bool
		want       bool
	}{
		{rpmPackage{name: "docker", repo: "docker"}, nil, false},
		{rpmPackage{name: "docker", repo: "docker"}, map[string]bool{"baseos": true}, true},
		{rpmPackage{name: "bash", repo: "baseos"}, map[string]bool{"epel": true}, false},
		{rpmPackage{name: "bash", repo: "baseos"}, map[string]bool{"baseos": true}, true},
	} {
		if got := securityStatus([]rpmPackage{c.offer}, installed, c.advisories); got.Known != c.want {
			t.Errorf("%s with advisories of %v: got %+v, want known=%t", c.offer.name, c.advisories, got, c.want)
		}
	}
}

func TestDnfListsAreAsOldAsTheOldestRepository(t *testing.T) {
	const base, extra = "base-0123456789abcdef/repodata/", "base-extra-0123456789abcdef/repodata/"
	cache := tree(t, base+"1-primary.xml.gz", "", extra+"1-primary.xml.gz", "", extra+"1-updateinfo.xml.gz", "")
	old := time.Now().AddDate(0, 0, -30).Truncate(time.Second)
	if err := os.Chtimes(cache+"/"+base+"1-primary.xml.gz", old, old); err != nil {
		t.Fatal(err)
	}
	repos := parseRepolist("repo id     repo name\nbase        Base OS\nbase-extra  Extra\n")
	lists, err := linkDnfLists(repos, cache, t.TempDir(), nil)
	if err != nil || !lists.refreshed.Equal(old) || lists.advisories["base"] || !lists.advisories["base-extra"] {
		t.Errorf("got %+v, %v, want the time of base and the advisories of base-extra", lists, err)
	}
	if _, err := linkDnfLists(append(repos, "new"), cache, t.TempDir(), nil); err == nil || !strings.Contains(err.Error(), "new is missing") {
		t.Errorf("got %v, want an error about the list of new", err)
	}

	yesterday := time.Now().AddDate(0, 0, -1).Format("2006-01-02T15:04:05-0700")
	for repo, wantError := range map[string]bool{"base": true, "base-extra": false, "disabled": false} {
		logs := tree(t, "dnf.log", yesterday+" WARNING Error: Failed to download metadata for repo '"+repo+"': Cannot download repomd.xml\n")
		if _, err := linkDnfLists(repos, cache, t.TempDir(), failedRefreshes(logs+"/dnf.log")); (err != nil) != wantError {
			t.Errorf("after a failed refresh of %s: got %v, want error=%t", repo, err, wantError)
		}
	}
}
