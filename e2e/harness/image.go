package harness

import (
	"path/filepath"
	"testing"
)

// BuildImage builds the container image with the tested volant, and returns its archive, which is
// removed when the test ends. It needs root.
func BuildImage(t *testing.T) string {
	t.Helper()
	bin, err := Binaries()
	if err != nil {
		t.Fatal(err)
	}
	archive := filepath.Join(t.TempDir(), "volant.oci.tar")
	Must(t, nil, filepath.Join(Root(t), "scripts/image/build.sh"), filepath.Join(bin, "volant"), "test", archive)
	return archive
}
