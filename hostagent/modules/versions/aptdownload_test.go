package versions

import (
	"crypto/sha256"
	"fmt"
	"os"
	"testing"

	"volant/internal/transaction"
)

func TestOnlyThePlannedBuildIsKept(t *testing.T) {
	sum := func(content string) string { return fmt.Sprintf("SHA256:%x", sha256.Sum256([]byte(content))) }
	c := transaction.Change{Name: "demo", New: "1:2"}
	planned := transaction.Checksums{c.String(): sum("planned")}.Format([]transaction.Change{c})
	for _, build := range []string{"planned", "rebuilt"} {
		a := &apt{task: &task{Request: &transaction.Request{Checksums: transaction.ParseChecksums(planned)}, store: &store{dir: t.TempDir()}}}
		download := a.store.dir + "/demo.deb"
		if err := makeDirs(a.store.files()); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(download, []byte(build), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := a.keep(download, archive{Change: c, checksum: sum(build)}); (err == nil) != (build == "planned") {
			t.Errorf("%s: got the error %v, want one only for another build", build, err)
		}
	}
}
