package install

import (
	"bytes"
	"flag"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"volant/internal/testkit/testneed"
)

var distFlag = flag.String("dist", "", "the directory with the output of make dist, for the tests named TestDist*")

var platforms = []string{"linux/amd64", "linux/arm64", "darwin/amd64", "darwin/arm64"}

func distDir(t *testing.T) string {
	t.Helper()
	if *distFlag == "" {
		t.Skip("runs in make check NAME=dist-test")
	}
	return *distFlag
}

// readFile returns the content of the only file in dir that a pattern matches.
func readFile(t *testing.T, dir, pattern string) []byte {
	t.Helper()
	found, err := filepath.Glob(filepath.Join(dir, pattern))
	if err != nil || len(found) != 1 {
		t.Fatalf("expected one file %s in %s, got %v (%v)", pattern, dir, found, err)
	}
	content, err := os.ReadFile(found[0])
	if err != nil {
		t.Fatal(err)
	}
	return content
}

// checkedFiles verifies the SHA256SUMS of a directory and returns the names in it.
func checkedFiles(t *testing.T, dir string) []string {
	t.Helper()
	return strings.Fields(runScript(t, dir, "sha256sum --check --strict --quiet SHA256SUMS; cut -c 67- SHA256SUMS"))
}

// secondCheckout clones the repository with its uncommitted changes, and returns the directory and the environment of another builder.
func secondCheckout(t *testing.T) (dir string, env []string) {
	t.Helper()
	dir, home := t.TempDir(), t.TempDir()
	runScript(t, dir, `umask 077
git clone --quiet --shared --no-checkout "$ROOT" .
git reset --quiet
git -C "$ROOT" ls-files -z --cached --others --exclude-standard | tar -C "$ROOT" --null -T - --ignore-failed-read -c | tar -xm --no-same-permissions
mkdir .cache
ln -s "$ROOT/.cache/tools" .cache/`)
	runScript(t, home, `printf '%s\n' GOEXPERIMENT=nogreenteagc GOFLAGS=-tags=portable GOFIPS140=latest GOARM64=v8.2 > go.env`)
	env = []string{
		"HOME=" + home, "USER=other", "LOGNAME=other", "TZ=Pacific/Kiritimati", "LC_ALL=C.UTF-8", "GOENV=" + home + "/go.env",
		"GOFLAGS=-gcflags=all=-N", "GOAMD64=v3", "GOARM64=v9.0", "GOARM=7", "GOARCH=arm64", "CGO_ENABLED=1", "GOEXPERIMENT=jsonv2",
	}
	for _, name := range []string{"GOCACHE", "GOMODCACHE", "GOPATH", "GOPROXY", "GOSUMDB", "GOTOOLCHAIN"} {
		env = append(env, name+"="+strings.TrimSpace(runScript(t, dir, "go env "+name)))
	}
	return dir, env
}

func TestDistIsReproducible(t *testing.T) {
	first := distDir(t)
	dir, env := secondCheckout(t)
	second := filepath.Join(dir, "dist")
	var compared []string
	for _, build := range [][]string{
		{"SELECTED=" + platforms[0], "GOCACHE=" + t.TempDir()}, // an empty cache costs minutes for each platform
		{"SELECTED=" + strings.Join(platforms[1:], " ")},
	} {
		runScript(t, dir, `umask 077; make dist PLATFORMS="$SELECTED" GOAMD64=v2`, slices.Concat(env, build)...)
		for _, name := range checkedFiles(t, second) {
			compared = append(compared, name)
			if !bytes.Equal(readFile(t, first, name), readFile(t, second, name)) {
				t.Errorf("expected both builds of %s to be identical", name)
			}
		}
	}
	slices.Sort(compared)
	// Each platform has an archive, a wheel and a bill; Linux also has a deb and an rpm package.
	if listed := checkedFiles(t, first); !slices.Equal(listed, compared) || len(listed) != 16 {
		t.Errorf("expected the same 16 files in both builds, got %v and %v", listed, compared)
	}
	t.Logf("compared %v", compared)
}

func TestDistIsSigned(t *testing.T) {
	unsigned := distDir(t)
	testneed.Programs(t, "rpmkeys", "ar")
	keys := newKeys(t)
	dir, env := secondCheckout(t)
	runScript(t, dir, `mkdir dist; echo image > dist/volant-0.oci.tar; make dist PLATFORMS=linux/amd64 SIGNING_KEY="$KEY"`,
		append(env, "KEY="+keys+"/private.asc", "NFPM_PASSPHRASE="+passphrase)...)
	signed := filepath.Join(dir, "dist")
	out, err := verifyDownload(t, signed, keys+"/publisher.asc")
	if err != nil || strings.Count(out, ": OK") != 5 || strings.Contains(out, ".oci.tar") {
		t.Errorf("expected a valid signature for five files, without the image; got %v:\n%s", err, out)
	}
	runScript(t, signed, `set -x
test -s volant-0.oci.tar
for file in *.tar.gz *.whl *.cdx.json; do cmp "$file" "$UNSIGNED/$file"; done
verify() { rpmkeys --dbpath "$PWD/db" --define '_pkgverify_level all' --checksig "$1"/*.x86_64.rpm; }
if verify .; then exit 1; fi
rpmkeys --dbpath "$PWD/db" --import publisher.asc
verify .
if verify "$UNSIGNED" || ar t "$UNSIGNED"/*_amd64.deb | grep _gpg; then exit 1; fi
ar x ./*.deb
cat debian-binary control.tar.gz data.tar.gz | gpgv --keyring ./publisher.gpg _gpgorigin -
dpkg-deb --info ./*.deb`, "UNSIGNED="+unsigned)
}
