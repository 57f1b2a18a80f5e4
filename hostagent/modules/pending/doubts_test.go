package pending

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"
)

// wantDoubt checks that a reason contains want, and that it is empty if want is.
func wantDoubt(t *testing.T, name, got, want string) {
	t.Helper()
	if (got == "") != (want == "") || !strings.Contains(got, want) {
		t.Errorf("%s: got %q, want %q", name, got, want)
	}
}

func TestAptSourcesThatChangeContinuouslyMustBeRecent(t *testing.T) {
	now := time.Now()
	ago := func(days int) string { return now.AddDate(0, 0, -days).UTC().Format(time.RFC1123) }
	source := func(origin, suite string, days int, more ...string) aptSource {
		return newAptSource(suite, fmt.Sprintf("Origin: %s\nSuite: %s\nDate: %s\n%s", origin, suite, ago(days), strings.Join(more, "")))
	}
	release, security, vendor := source("Ubuntu", "noble", 900), source("Ubuntu", "noble-security", 1), source("Vendor", "stable", 1)
	frozenSecurity, frozenUpdates := source("Ubuntu", "noble-security", 31), source("Ubuntu", "noble-updates", 31)
	unsignedVendor := vendor
	unsignedVendor.unverified = "unsigned"

	for name, c := range map[string]struct {
		sources           []aptSource
		updates, security string
	}{
		"old by design":    {[]aptSource{release, security, source("Vendor", "tool-updates", 900)}, "", ""},
		"extended support": {[]aptSource{frozenSecurity, frozenUpdates, source("UbuntuESM", "noble-infra-security", 2)}, "", ""},
		"between releases": {[]aptSource{source("Debian", "stable", 100)}, "", ""},
		"frozen security":  {[]aptSource{release, frozenSecurity, vendor}, "noble-security may be frozen", "noble-security may be frozen"},
		"frozen updates":   {[]aptSource{security, frozenUpdates}, "noble-updates may be frozen", ""},
		"only a snapshot":  {[]aptSource{release}, "noble may be frozen", ""},
		"expired":          {[]aptSource{source("Debian", "stable-security", 9, "Valid-Until: ", ago(2))}, "has expired", "has expired"},
		"undated":          {[]aptSource{newAptSource("s", "Suite: s-security\n")}, "has no date", "has no date"},
		"unsigned vendor":  {[]aptSource{security, unsignedVendor}, "unsigned", ""},
	} {
		got := aptDoubts(c.sources, now)
		wantDoubt(t, name+", updates", got.first(false), c.updates)
		wantDoubt(t, name+", security", got.first(true), c.security)
	}
}

func TestReleaseDatesOfEachStyleAreRead(t *testing.T) {
	want := time.Date(2024, 4, 5, 6, 10, 33, 0, time.UTC)
	for _, text := range []string{"Fri, 05 Apr 2024 06:10:33 UTC", "Fri, 05 Apr 2024  6:10:33 UTC", "Fri, 5 Apr 2024 06:10:33 +0000"} {
		if got := releaseTime("Date: "+text+"\n", "Date"); !got.Equal(want) {
			t.Errorf("%s: got %v, want %v", text, got, want)
		}
	}
}

func TestNewestRepositoryOfTheDistributionMustBeRecent(t *testing.T) {
	now := time.Now()
	published := map[string]time.Time{}
	for repo, days := range map[string]int{"release": 300, "updates": 2, "vault": 31, "epel": 0} {
		const index = `<repomd><revision>9.4</revision><data type="updateinfo"><timestamp>%d</timestamp></data>` +
			`<data type="primary"><timestamp>%d.5</timestamp></data></repomd>`
		published[repo] = publicationTime(tree(t, "repodata/repomd.xml", fmt.Sprintf(index, now.Unix(), now.AddDate(0, 0, -days).Unix())))
	}
	installed := parseInstalled("glibc\tx\t1-1\tVendor\n")
	for repos, want := range map[string]string{
		"release updates": "",
		"release vault":   "the repository vault may be frozen",
		"undated":         "has no date",
		"":                "no enabled repository has the packages of the distribution",
	} {
		wantDoubt(t, repos, frozenDistribution(dnfLists{published: published}, strings.Fields(repos), installed, now), want)
	}
}

func TestAmazonLinuxIsLockedUnlessItFollowsTheLatestRelease(t *testing.T) {
	const amazon, variable = "NAME=\"Amazon Linux\"\nID=\"amzn\"\nID_LIKE=\"fedora\"\n", "etc/dnf/vars/releasever"
	wantDoubt(t, "default", releaseLock(tree(t, "etc/os-release", amazon)), "locked")
	wantDoubt(t, "a version", releaseLock(tree(t, "etc/os-release", amazon, variable, "2023.6.20241031\n")), "locked")
	wantDoubt(t, "latest", releaseLock(tree(t, "etc/os-release", amazon, variable, "latest\n")), "")
	wantDoubt(t, "RHEL", releaseLock(tree(t, "etc/os-release", "ID=\"rhel\"\n", variable, "9.4\n")), "")
}

func TestFailedRefreshesOfEachDnfAreFound(t *testing.T) {
	const repo = "lab-0123456789abcdef/"
	cache := tree(t, repo+"repodata/1-primary.xml.gz", "")
	later := time.Now().Add(time.Minute).Format("2006-01-02T15:04:05-0700")
	for _, line := range []string{
		`WARNING Errors during downloading metadata for repository 'lab':`, // dnf 4 in any language
		`[37] WARNING Error loading repo "lab" (skipping due to "skip_if_unavailable=true"):`,
		`[37] ERROR Command returned error: Failed to download metadata (baseurl: "file:///srv/repo") for repository "lab": Usable URL not found`,
	} {
		failures := failedRefreshes(tree(t, "log", later+" "+line+"\n") + "/log")
		if _, err := linkDnfLists([]string{"lab"}, cache, t.TempDir(), failures); err == nil {
			t.Errorf("got no error after %s", line)
		}
	}

	write(t, cache, repo+"attrs/expired", "")
	if _, err := linkDnfLists([]string{"lab"}, cache, t.TempDir(), nil); err == nil {
		t.Error("got no error for a list that dnf5 has marked as expired")
	}
}

func TestMicrocodeThatDpkgUnpackedAfterTheBootRequiresAReboot(t *testing.T) {
	database := tree(t, "info/intel-microcode.list", "", "info/amd64-microcode:amd64.list", "", "info/firmware-bnx2.list", "",
		"info/linux-firmware.list", "", "info/linux-firmware.md5sums", "", "info/bash.list", "")
	booted := time.Now().Add(-time.Hour)
	if err := os.Chtimes(database+"/info/linux-firmware.list", time.Time{}, booted.Add(-time.Hour)); err != nil {
		t.Fatal(err)
	}
	const want = "updated since the boot: amd64-microcode, firmware-bnx2, intel-microcode"
	if got, err := unpackedSince(database, booted); err != nil || got.text != want {
		t.Errorf("got %q, %v, want %q", got.text, err, want)
	}
	if got, err := unpackedSince(database, time.Now().Add(time.Hour)); err != nil || got.text != "" {
		t.Errorf("after a reboot: got %q, %v, want no reason", got.text, err)
	}
	if _, err := unpackedSince(t.TempDir(), booted); err == nil {
		t.Error("got no error without a database")
	}
}
