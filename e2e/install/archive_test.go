package install

import (
	"regexp"
	"strings"
	"testing"

	"volant/e2e/harness"
)

// The archive has one top directory, as TestDistBillsMatchThePrograms expects of the real ones.
func TestArchiveIsRemovedAsTheManualSays(t *testing.T) {
	download, prefix := t.TempDir(), t.TempDir()
	removal := regexp.MustCompile("tar -tzf [^`]+").Find(readFile(t, harness.Root(t), "docs/production.md"))
	if !strings.Contains(string(removal), "/usr/local") {
		t.Fatalf("expected a command that removes the archive's files from /usr/local, got %q", removal)
	}

	const install = `set -e
cd "$1"
mkdir -p volant-1/bin volant-1/share/doc/volant
touch volant-1/bin/volant volant-1/share/doc/volant/README.md
ln -s volant volant-1/bin/volant-agent
tar -czf volant-1.tar.gz volant-1
tar -xzf volant-*.tar.gz -C "$2" --strip-components=1
touch "$2/bin/other"
`
	remove := strings.NewReplacer("/usr/local", prefix, "sudo ", "").Replace(string(removal))
	left := harness.Must(t, nil, "sh", "-c", install+remove+`; find "$2" ! -type d`, "sh", download, prefix)
	if want := prefix + "/bin/other\n"; left != want {
		t.Errorf("expected only %q to remain, got %q", want, left)
	}
}
