package main

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"volant/controller/server/storage/datadir"
	"volant/internal/testkit/sample"
)

// usedDirectory returns data directories of which "a" has a run and an invitation.
func usedDirectory(t *testing.T) *dataDirs {
	t.Helper()
	d := &dataDirs{t: t, home: t.TempDir(), password: "walnut"}
	_, err := sample.Write(d.home+"/a/records", sample.Run{Hosts: []string{"web1"}, Tasks: []sample.Task{{Name: "Configure"}}})
	d.check(err)
	d.do(0, "1 of 1", "reindex --dir a")
	d.do(0, "/invite/", "admin ana --dir a")
	return d
}

func (d *dataDirs) read(name string) []byte {
	d.t.Helper()
	b, err := os.ReadFile(filepath.Join(d.home, name))
	d.check(err)
	return b
}

func TestServeRepairsDatabase(t *testing.T) {
	d := usedDirectory(t)
	damaged := d.read("a/volant.db")
	clear(damaged[:4096])
	d.write("a/volant.db", string(damaged))
	d.do(1, "volant serve reindex", "--dir a --listen 127.0.0.1:0")
	d.do(0, "invitations (1)", "reindex --dir a")
	kept, _ := filepath.Glob(d.home + "/a/" + datadir.DamagedDatabase + "*")
	if len(kept) != 1 || !bytes.Equal(d.read("a/"+filepath.Base(kept[0])), damaged) {
		t.Errorf("kept %v, want one unchanged copy of the damaged file", kept)
	}
	d.do(0, "/invite/", "admin ben --dir a")

	d.write("a/volant.db", "")
	d.do(1, "volant.db is empty", "--dir a --listen 127.0.0.1:0")
	d.check(os.Remove(d.home + "/a/volant.db"))
	d.do(1, "volant.db is missing", "--dir a --listen 127.0.0.1:0")
	d.do(0, "No data could be recovered", "reindex --dir a")
}

func TestServeRefusesUnfinishedImport(t *testing.T) {
	d := usedDirectory(t)
	d.check(os.MkdirAll(d.home+"/.backup-1", 0o700))
	d.write(".backup-1/volant.lock", "")
	d.do(0, "Export written to", "export a.db --dir a")
	if datadir.Has(d.home, ".backup-1") {
		t.Error("expected the directory of a killed export to be removed")
	}
	whole := d.read("a.db")
	d.write("cut.db", string(whole[:len(whole)-1]))
	d.do(1, "truncated", "import cut.db --dir b")
	d.write("b/"+datadir.Importing, "")
	d.do(1, "run `volant serve import` again", "--dir b --listen 127.0.0.1:0")
	d.do(0, "Import complete", "import a.db --dir b")
	d.do(0, "/invite/", "admin ben --dir b")
}
