package agent

import (
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"volant/e2e/harness"
)

// publishSuite writes an apt repository with one package to /srv/SUITE on the host, and refreshes
// the lists. Its Release file is dated some days ago, and has further fields.
func (h patchedHost) publishSuite(suite string, days int, fields string) {
	h.T.Helper()
	h.MustExec("h1", fmt.Sprintf(`set -e; suite=%s; mkdir -p /srv/$suite; cd /srv/$suite
		printf 'Package: other\nVersion: 1\nArchitecture: all\nFilename: other.deb\nSize: 1\n' >Packages
		printf 'Origin: Lab\nSuite: %%s\nDate: %%s\n%sSHA256:\n %%s %%s Packages\n' $suite "$(date -Rud '%d days ago')" \
			$(sha256sum <Packages | cut -c -64) $(wc -c <Packages) >Release
		echo "deb [trusted=yes] file:/srv/$suite ./" >/etc/apt/sources.list.d/$suite.list
		rm -f /var/lib/apt/lists/_srv_${suite}_*; apt-get -qq update`, suite, fields, days))
}

func TestAptSourcesMustShowThatNothingIsPending(t *testing.T) {
	h := patchedHost{harness.ParallelHost(t)}
	h.MustExec("h1", "rm /etc/apt/sources.list")
	repository := h.AptRepository("h1")
	repository.Publish(harness.Package{Name: "tool", Version: "1"})
	h.publishSuite("lab", 900, "")
	h.publishSuite("lab-security", 2, "")
	h.MustExec("h1", "apt-get -qq install tool")
	h.ask("no updates and no security updates", 0, "1 of 1 host match")
	h.patch(0, "changed=0 ")

	// A frozen source still yields the updates that are known, and the playbook installs them.
	repository.Publish(harness.Package{Name: "tool", Version: "2"})
	h.publishSuite("lab-security", 40, "")
	h.ask("updates", 0, "1 update: tool; there may be others: ")
	h.ask("updates contains bash", 4, "may be frozen")
	h.ask("security updates", 4, "may be frozen")
	h.Want(h.patch(2, "Repair the cause, or add frozen to"), 0, 0, "changed=1 ")
	h.ask("updates", 4, "may be frozen")
	h.patch(0, "changed=0 ", "-e", `{"patch_ignore_unknown": ["frozen"]}`)
	plan := []string{"plan", "-i", h.Inventory(), filepath.Join(harness.Root(t), "contrib", "patch.yml")}
	out, code := h.Run(3*time.Minute, "volant", plan...)
	h.Want(out, code, 2, "may be frozen")

	// A plan judges the source, and not the host's old copy of it.
	h.MustExec("h1", `sed -i "s/^Date: .*/Date: $(date -Ru)/" /srv/lab-security/Release`)
	h.ask("security updates", 4, "has changed or disappeared")
	out, code = h.Run(3*time.Minute, "volant", plan...)
	h.Want(out, code, 0)

	// The lab's apt ignores the expiry, like that of a host which uses snapshots.
	h.publishSuite("lab-security", 9, `Valid-Until: `+time.Now().AddDate(0, 0, -2).UTC().Format(time.RFC1123)+`\n`)
	h.ask("security updates", 4, "has expired")
	h.patch(2, "has expired", "--check")
	h.publishSuite("lab-security", 0, "")

	h.publishSuite("lab-updates", 40, "")
	h.ask("updates", 4, "may be frozen")
	h.ask("security updates", 0, "no security updates")
	h.patch(2, "may be frozen", "--check")
	h.publishSuite("lab-updates", 0, "")

	h.MustExec("h1", `set -e; rm /var/lib/apt/lists/[0-9]*; sed -i 's/signed-by=[^]]*/trusted=yes/' /etc/apt/sources.list.d/test.list
		apt-get -qq update`)
	h.ask("updates", 4, "is not signed")
	h.patch(2, "is not signed", "--check")
	h.patch(0, "changed=0 ", "--check", "-e", "patch_security_only=true")
}

func TestDnfRepositoriesMustShowThatNothingIsPending(t *testing.T) {
	harness.SystemTier(t)
	t.Parallel()
	h := patchedHost{harness.ProfileLab(t, *dnfProfile, 1)}
	date := func(days int) {
		t.Helper()
		h.MustExec("h1", fmt.Sprintf(`sed -i "s/<timestamp>[0-9]*/<timestamp>$(date -d '%d days ago' +%%s)/" /srv/rpm/repodata/repomd.xml
			dnf -q clean all && dnf -q makecache`, days))
	}
	date(40)
	h.MustExec("h1", "dnf -qy upgrade")
	h.ask("security updates", 4, "the repository lab may be frozen")

	// An old third party does not matter, and a recent one does not make up for the distribution.
	repository := h.DNFRepository("h1")
	repository.Publish(harness.Package{Name: "kernel", Version: "1"})
	date(40)
	h.ask("no updates and no security updates", 0, "1 of 1 host match")
	h.patch(0, "changed=0 ")

	h.MustExec("h1", `sed -i 's/^ID=.*/ID="amzn"/' /usr/lib/os-release`)
	h.ask("security updates", 4, "locked to one release")
	h.patch(2, "locked to one release", "--check")
	h.MustExec("h1", "mkdir -p /etc/dnf/vars && echo latest >/etc/dnf/vars/releasever")
	h.ask("security updates", 0, "no security updates")

	h.MustExec("h1", `sed -i 's/^ID=.*/ID="rhel"/' /usr/lib/os-release`)
	h.MustExec("h1", "curl -sfO --output-dir /srv/rpm "+repository.URL+"/noarch/kernel-1-1.noarch.rpm && "+
		"rm -r /srv/rpm/repodata && createrepo_c -q /srv/rpm")
	repository.Delete("kernel", "1")
	date(40)
	h.ask("updates", 4, "the repository lab may be frozen")
	h.patch(2, "the repository lab may be frozen")
}

func TestPatchRemovesNoPackage(t *testing.T) {
	h := patchedHost{harness.ParallelHost(t)}
	h.MustExec("h1", "apt-get -qq update && apt-get -qq install --no-install-recommends aptitude >/dev/null && rm /etc/apt/sources.list")
	repository := h.AptRepository("h1")
	repository.Publish(harness.Package{Name: "unused", Version: "1"}, harness.Package{Name: "tool", Version: "1"})
	h.MustExec("h1", "apt-get -qq update && apt-get -qq install unused tool && apt-mark auto unused")
	wantVersions := func(tool string) {
		t.Helper()
		if unused, got := h.InstalledVersion("h1", "unused"), h.InstalledVersion("h1", "tool"); unused != "1" || got != tool {
			t.Fatalf("expected unused 1 and tool %s, got %q and %q", tool, unused, got)
		}
	}

	h.patch(0, "changed=0 ")
	wantVersions("1")
	repository.Publish(harness.Package{Name: "tool", Version: "2"})
	h.patch(0, "changed=1 ", "-e", `{"patch_packages": ["*"]}`)
	wantVersions("2")

	h.MustExec("h1", `echo 'APT::Get::AutomaticRemove "true";' >/etc/apt/apt.conf.d/99remove`)
	repository.Publish(harness.Package{Name: "tool", Version: "3"})
	h.patch(0, "changed=1 ")
	wantVersions("3")
}

// The lab host hides that it is a container, in which neither kernels nor microcode count.
func TestRebootNeedsEvidenceAndFollowsMicrocode(t *testing.T) {
	h := patchedHost{harness.ParallelHost(t)}
	h.MustExec("h1", "rm /etc/apt/sources.list /run/systemd/container && mkdir -p /lib/modules/$(uname -r)")
	repository := h.AptRepository("h1")
	repository.Publish(harness.Package{Name: "intel-microcode", Version: "1"})
	h.ask("reboot required", 4, "no image of the running kernel")
	h.patch(2, "no image of the running kernel", "-e", "patch_reboot=false")

	h.MustExec("h1", "rmdir /lib/modules/$(uname -r)")
	h.ask("reboot required", 0, "no reboot required")
	h.MustExec("h1", "apt-get -qq install intel-microcode")
	h.ask("reboot required", 0, "updated since the boot: intel-microcode")
	h.patch(0, "A reboot is required: updated since the boot: intel-microcode", "-e", "patch_reboot=false")
}
