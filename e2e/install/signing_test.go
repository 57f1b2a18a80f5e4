package install

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"volant/e2e/harness"
	"volant/internal/testkit/testneed"
)

const passphrase = `throw away $HOME \n "'`

// runScript runs shell commands in a directory and fails the test if one fails. $ROOT is the checkout.
func runScript(t *testing.T, dir, commands string, env ...string) string {
	t.Helper()
	return harness.Must(t, append(env, "ROOT="+harness.Root(t)), "bash", "-euo", "pipefail", "-c", `cd "$0"; `+commands, dir)
}

// newKeys returns a directory with private.asc, its public key publisher.asc, and keys that cannot sign a release.
func newKeys(t *testing.T) string {
	t.Helper()
	testneed.Programs(t, "gpg", "gpgv")
	dir := t.TempDir()
	runScript(t, dir, `GNUPGHOME=$(mktemp -d); export GNUPGHOME
trap 'gpgconf --kill gpg-agent; rm -rf "$GNUPGHOME"' EXIT
echo 's2k-count 65536' > "$GNUPGHOME/gpg-agent.conf"
secret() { gpg --batch --pinentry-mode loopback --passphrase-fd 0 --armor "$@" <<< "$NFPM_PASSPHRASE"; }
secret --quick-generate-key rsa@example.org rsa2048 sign
secret --quick-generate-key ed25519@example.org ed25519 sign
secret --export-secret-keys rsa@ > private.asc
secret --export-secret-keys ed25519@ > ed25519.asc
cat private.asc ed25519.asc > two.asc
gpg --armor --export rsa@ > publisher.asc
gpg --armor --export ed25519@ > other.asc
echo text > text.asc`, "NFPM_PASSPHRASE="+passphrase)
	return dir
}

// verifyDownload runs the commands of the manual in a directory.
func verifyDownload(t *testing.T, dir, publicKey string) (string, error) {
	t.Helper()
	blocks := commands(t, "docs/install.md")
	i := slices.IndexFunc(blocks, func(block []string) bool { return strings.Contains(block[0], "SHA256SUMS.asc") })
	if i < 0 {
		t.Fatal("expected commands that verify a download in docs/install.md")
	}
	harness.Must(t, nil, "cp", publicKey, filepath.Join(dir, "publisher.asc"))
	cmd := exec.CommandContext(t.Context(), "sh", "-ec", strings.Join(blocks[i], "\n"))
	cmd.Dir, cmd.Env = dir, append(os.Environ(), "GNUPGHOME="+t.TempDir(), "LC_ALL=C")
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func TestManualVerifiesSignedChecksums(t *testing.T) {
	keys, signed := newKeys(t), t.TempDir()
	runScript(t, signed, `echo a > volant-1.tar.gz; echo b > volant_1.deb; "$ROOT/scripts/dist/checksums.sh" .`,
		"SIGNING_KEY="+keys+"/private.asc", "NFPM_PASSPHRASE="+passphrase)
	for _, c := range []struct {
		name, change, key, want string
		valid                   bool
	}{
		{"all files", "true", "publisher.asc", "volant-1.tar.gz: OK\nvolant_1.deb: OK", true},
		{"one file", "rm volant_1.deb", "publisher.asc", "volant-1.tar.gz: OK", true},
		{"changed file", "echo c > volant_1.deb", "publisher.asc", "volant_1.deb: FAILED", false},
		{"changed checksums", "echo c > volant_1.deb; sha256sum volant* > SHA256SUMS", "publisher.asc", "BAD signature", false},
		{"another key", "true", "other.asc", "No public key", false},
	} {
		dir := t.TempDir()
		runScript(t, dir, `cp "$SIGNED"/* .; `+c.change, "SIGNED="+signed)
		out, err := verifyDownload(t, dir, filepath.Join(keys, c.key))
		if (err == nil) != c.valid || !strings.Contains(out, c.want) {
			t.Errorf("%s: expected valid=%t and %q, got %v:\n%s", c.name, c.valid, c.want, err, out)
		}
	}
}

// The copy has no Go sources, so a build that started to compile would fail with another message.
func TestUnusableKeyFailsBeforeCompiling(t *testing.T) {
	keys, dir := newKeys(t), t.TempDir()
	runScript(t, dir, `cp -r "$ROOT"/{Makefile,go.mod,scripts} .; mkdir dist`)
	for _, c := range []struct{ key, passphrase, want string }{
		{"", passphrase, "expected the path of a file"},
		{keys + "/missing.asc", passphrase, "expected the path of a file"},
		{string(readFile(t, keys, "private.asc")), passphrase, "expected the path of a file"},
		{keys + "/text.asc", passphrase, "expected the output of gpg"},
		{keys + "/publisher.asc", passphrase, "exactly one private key"},
		{keys + "/two.asc", passphrase, "exactly one private key"},
		{keys + "/ed25519.asc", passphrase, "need an RSA key"},
		{keys + "/private.asc", "", "check the passphrase"},
		{keys + "/private.asc", passphrase + "x", "check the passphrase"},
	} {
		runScript(t, dir, "touch dist/{volant_0.deb,volant-0.{rpm,tar.gz,whl,cdx.json,oci.tar},SHA256SUMS{,.asc}}")
		out := runScript(t, dir, `! make dist VERSION=1.2.3 SIGNING_KEY="$KEY"`, "KEY="+c.key, "NFPM_PASSPHRASE="+c.passphrase)
		if !strings.Contains(out, c.want) || strings.Contains(out, passphrase) || strings.Contains(out, "PRIVATE KEY") {
			t.Errorf("key %q: expected %q and no passphrase or key, got:\n%s", c.key, c.want, out)
		}
		if left := runScript(t, dir, "ls -A dist"); left != "volant-0.oci.tar\n" {
			t.Errorf("key %q: expected only the image in dist, got:\n%s", c.key, left)
		}
	}
}
