package pending

import (
	"os"
	"strings"
	"testing"
	"time"

	"volant/internal/updates"
)

func TestAptPolicyYieldsTheUpdate(t *testing.T) {
	const (
		main      = "        500 http://m stable/main amd64 Packages\n"
		security  = "        500 http://s stable-security/main amd64 Packages\n"
		backports = "        100 http://m stable-backports/main amd64 Packages\n"
		status    = "        100 /var/lib/dpkg/status\n"
		installed = " *** 9 100\n" + status
	)
	for name, c := range map[string]struct {
		candidate, table string
		held             bool
		want             updates.Update
	}{
		"current":            {"9", " *** 9 500\n" + security + status, false, updates.Update{}},
		"backport":           {"9", "     10 100\n" + backports + installed, false, updates.Update{}},
		"downgrade":          {"8", installed + "     8 1001\n" + main, false, updates.Update{}},
		"epoch":              {"1:1", "     1:1 500\n" + main + installed, false, updates.Update{Available: "1:1"}},
		"security":           {"10", "     10 500\n" + main + security + installed, false, updates.Update{Available: "10", Security: true}},
		"superseded":         {"11", "     11 500\n" + main + "     10 500\n" + security + installed, false, updates.Update{Available: "11", Security: true}},
		"security installed": {"10", "     10 500\n" + main + " *** 9 500\n" + security + status, false, updates.Update{Available: "10"}},
		"held":               {"10", "     10 500\n" + main + installed, true, updates.Update{Available: "10", Blocked: updates.Held}},
		"phased":             {"10", "     10 500 (phased 10%)\n" + main + installed, false, updates.Update{Available: "10", Blocked: updates.Phased}},
		"pinned":             {"9", "     10 500\n" + main + " *** 9 1001\n" + status, false, updates.Update{Available: "10", Blocked: updates.Pinned}},
		"forbidden":          {"9", "     10 -1\n" + main + installed, false, updates.Update{Available: "10", Blocked: updates.Pinned}},
		"default release": {
			"9", "     10 500\n" + security + " *** 9 990\n" + strings.Replace(main, "500", "990", 1) + status, false,
			updates.Update{Available: "10", Security: true, Blocked: updates.Pinned},
		},
	} {
		policy := parsePolicies("a:i386:\n  Installed: 9\n  Candidate: " + c.candidate + "\n  Version table:\n" + c.table)["a:i386"]
		got, ok := policy.update(debPackage{Name: "a", Arch: "i386", held: c.held}, map[string]bool{"http://s stable-security/main amd64 Packages": true})
		c.want.Name, c.want.Arch, c.want.Installed = "a", "i386", "9"
		if ok != (c.want.Available != "") || (ok && got != c.want) {
			t.Errorf("%s: got %+v (%t), want %+v", name, got, ok, c.want)
		}
	}
}

func TestPartlyInstalledPackageIsUnfinished(t *testing.T) {
	_, got, err := parseDpkg("a all install ok installed\nb all install ok unpacked\n")
	if err != nil || len(got) != 1 || got[0].Name != "b" {
		t.Errorf("got %v and %v, want b", got, err)
	}
}

func TestAptListsMustBeCompleteAndConfirmed(t *testing.T) {
	const (
		release, list = "m_dists_s_InRelease", "m_dists_s_main_binary-amd64_Packages"
		announced     = "Suite: stable-security\nSHA256:\n ab 20 main/binary-amd64/Packages.xz\n"
	)
	read := func(dir string) (aptLists, error) {
		return readAptLists("MetaKey: main/binary-amd64/Packages\nDescription: d\nURI: http://user:secret@m/token\nRelease: s\n" +
			"Identifier: Packages\nFilename: " + dir + "/" + list + "\n\n")
	}
	for want, files := range map[string][]string{
		"the package list of m (s) is missing": {release, announced},
		"of m (s) is missing":                  nil,
		"apt has no package sources":           {release, announced + " cd 0 main/binary-amd64/Packages\n"},
	} {
		if _, err := read(tree(t, files...)); err == nil || !strings.HasSuffix(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}

	dir, old := tree(t, release, announced, list+".lz4", "", "partial/file", ""), time.Now().AddDate(0, 0, -30)
	for _, c := range []struct {
		backdated string
		wantOld   bool
	}{{release, false}, {"partial", true}} { // a stable release changes every few months
		if err := os.Chtimes(dir+"/"+c.backdated, old, old); err != nil {
			t.Fatal(err)
		}
		lists, err := read(dir)
		if isOld := checkAge(lists.refreshed, time.Now()) != nil; err != nil || isOld != c.wantOld || !lists.security["d"] {
			t.Errorf("with an old %s: got %+v, %v, want security lists with old=%t", c.backdated, lists, err, c.wantOld)
		}
	}

	if err := os.Chtimes(dir+"/partial", time.Time{}, time.Now().Add(2*time.Hour)); err != nil {
		t.Fatal(err)
	}
	if _, err := read(dir); err == nil || !strings.Contains(err.Error(), "failed for m (s)") {
		t.Errorf("after a refresh without the source: got %v, want an error that names it", err)
	}
	if err := os.Rename(dir+"/"+release, dir+"/m_dists_s_Release"); err != nil {
		t.Fatal(err)
	}
	lists, err := read(dir)
	if got := aptDoubts(lists.sources, time.Now()).first(true); err != nil || !strings.HasPrefix(got, "m (s) is not signed") {
		t.Errorf("with an unsigned source: got %q, %v, want a doubt that names it", got, err)
	}
}

func TestErrorLineHasNoURL(t *testing.T) {
	if got := errorLine("W: first\nE: Cannot read https://user:secret@m/x now\nlast\n"); got != "E: Cannot read (URL) now" {
		t.Errorf("got %q, want the error without its URL", got)
	}
}

func TestRefreshStartsAtItsOwnLock(t *testing.T) {
	for name, c := range map[string]struct {
		auxWritten, ended time.Duration // from now, which is when the lock is taken
		wantLock          bool
	}{
		"a refresh":             {-time.Hour, time.Minute, true},
		"a later installation":  {-time.Hour, -time.Minute, false},
		"a list of mirrors":     {time.Minute, time.Minute, false},
		"a lock from long back": {-time.Hour, 2 * time.Hour, false},
	} {
		dir, now := tree(t, "partial/file", "", "auxfiles/file", ""), time.Now().Truncate(time.Second)
		for file, offset := range map[string]time.Duration{"/auxfiles": c.auxWritten, "/partial": c.ended} {
			if err := os.Chtimes(dir+file, time.Time{}, now.Add(offset)); err != nil {
				t.Fatal(err)
			}
		}
		want := now.Add(c.ended - maxRefreshDuration)
		if c.wantLock {
			want = changeTime(dir + "/auxfiles")
		}
		if got := refreshStart(dir); !got.Equal(want) {
			t.Errorf("%s: got %v, want %v", name, got, want)
		}
	}
}
