package facts

import (
	"os"
	"testing"
	"testing/fstest"

	"volant/internal/py/value"
)

func TestPartitionsAreReadFromSysfs(t *testing.T) {
	root := t.TempDir()
	err := os.CopyFS(root, fstest.MapFS{
		"size":                      {Data: []byte("8192\n")},
		"sda1/start":                {Data: []byte("34\n")},
		"sda1/size":                 {Data: []byte("2048\n")},
		"sda1/holders/dm-0/dm/name": {Data: []byte("vg-root\n")},
		"sda1/holders/dm-1/other":   {},
	})
	if err != nil {
		t.Fatal(err)
	}
	dir := openSysDir(root)
	defer dir.close()
	got, err := partitions(dir, "sda", links{"uuids": {"sda1": {"u"}}})
	const want = "{'sda1': {'links': {'ids': [], 'uuids': ['u'], 'labels': [], 'masters': []}, 'start': '34', 'sectorsize': 512, " +
		"'sectors': 2048, 'size': '1.00 MB', 'uuid': 'u', 'holders': ['vg-root', 'dm-1']}}"
	if err != nil || value.Repr(got) != want {
		t.Errorf("got %s, %v\nwant %s", value.Repr(got), err, want)
	}
	if missing := dir.sub("missing"); missing.content("size") != nil || missing.list(".") != nil {
		t.Error("a missing directory is not empty")
	}
}
