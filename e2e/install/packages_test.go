package install

import (
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"volant/e2e/harness"
	"volant/internal/testkit/testneed"
)

// TestPackageScriptsHonorPolicy runs the scripts with a systemctl that prints its arguments.
func TestPackageScriptsHonorPolicy(t *testing.T) {
	for _, c := range []struct{ script, argument, policy, want string }{
		{"postinstall.sh", "configure", "", "daemon-reload\ntry-restart volant.service\n"},
		{"postinstall.sh", "configure", "exit 104", "daemon-reload\ntry-restart volant.service\n"},
		{"postinstall.sh", "configure", `[ "$*" != "volant.service restart" ] || exit 101`, "daemon-reload\n"},
		{"preremove.sh", "remove", "", "disable -q --now volant.service\n"},
		{"preremove.sh", "0", "exit 0", "disable -q --now volant.service\n"},
		{"preremove.sh", "remove", `[ "$*" != "volant.service stop" ] || exit 101`, "disable -q volant.service\n"},
		{"preremove.sh", "upgrade", "", ""},
	} {
		dir := t.TempDir()
		text, err := os.ReadFile(filepath.Join(harness.Root(t), "scripts/dist", c.script))
		if err != nil {
			t.Fatal(err)
		}
		script := strings.NewReplacer("/usr/sbin", dir, "/run/systemd/system", dir).Replace(string(text))
		for name, body := range map[string]string{"systemctl": `echo "$*"`, "systemd-sysusers": "true", "policy-rc.d": c.policy} {
			if body == "" {
				continue
			}
			if err := os.WriteFile(filepath.Join(dir, name), []byte("#!/bin/sh\n"+body+"\n"), 0o700); err != nil { //nolint:gosec // a program
				t.Fatal(err)
			}
		}
		if got := harness.Must(t, []string{"PATH=" + dir}, "/bin/sh", "-c", script, c.script, c.argument); got != c.want {
			t.Errorf("%s %s with the policy %q: got %q, want %q", c.script, c.argument, c.policy, got, c.want)
		}
	}
}

// TestSignedPackages verifies the packages with a new key, and that those without a key are unsigned.
func TestSignedPackages(t *testing.T) {
	harness.ReleaseTier(t) // it downloads and builds nfpm
	testneed.Programs(t, "gpg", "rpmkeys", "ar")
	bin, err := harness.Binaries()
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	harness.Must(t, []string{"GNUPGHOME=" + dir, "NFPM_PASSPHRASE=throwaway", "SOURCE_DATE_EPOCH=1700000000"}, "sh", "-exc", `cd "$1"
trap 'gpgconf --kill gpg-agent' EXIT
echo "$NFPM_PASSPHRASE" > passphrase
secret="gpg --batch --pinentry-mode loopback --passphrase-file passphrase"
$secret --quick-generate-key test@example.org rsa2048 sign
$secret --armor --export-secret-keys > private.asc
gpg --armor --export > public.asc
mkdir signed unsigned
SIGNING_KEY=private.asc "$2/scripts/dist/pack.sh" "$3/volant" "$4" 1.2.3 signed
"$2/scripts/dist/pack.sh" "$3/volant" "$4" 1.2.3 unsigned
verify() { rpmkeys --dbpath "$PWD/db" --define '_pkgverify_level all' --checksig "$1"/*.rpm; }
if verify signed; then exit 1; fi
rpmkeys --dbpath "$PWD/db" --import public.asc
verify signed
if verify unsigned || ar t unsigned/*.deb | grep _gpg; then exit 1; fi
ar x signed/*.deb
cat debian-binary control.tar.gz data.tar.gz | gpg --verify _gpgorigin -
dpkg-deb --info signed/*.deb`, "sh", dir, harness.Root(t), bin, runtime.GOARCH)
}
