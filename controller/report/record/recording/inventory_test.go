package recording

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"

	"volant/controller/project/inventory"
	"volant/controller/report/record"
	"volant/internal/py/value"
)

// The digests must stay those of earlier releases, with which servers have recorded their
// baselines.
func TestHostIsDescribedOnceAsItWasAtTheStart(t *testing.T) {
	dir, key := t.TempDir(), []byte("key")
	if err := os.WriteFile(filepath.Join(dir, "hosts"), []byte("[web]\nweb1 port=80\nweb2\n[prod:children]\nweb\n[prod:vars]\ntier=first\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	inv, err := inventory.Load(t.Context(), []string{"hosts"}, inventory.Options{Dir: dir})
	if err != nil {
		t.Fatal(err)
	}
	text := variablesText(inv.Host("web1").Vars)
	for _, group := range []string{"all=", `prod={"tier": "first"}`, "web="} {
		text += "\x00" + keyed(key, []byte(group))
	}
	start := newSnapshot(inv, key, "", false)

	for _, name := range []string{"web1", "added"} {
		if _, err := inv.AddHost(name, []string{"later"}, value.DictOf("port", int64(81))); err != nil {
			t.Fatal(err)
		}
	}
	want := &record.Inventory{
		Hosts: []string{"web1"}, Groups: map[string]string{"prod": "0", "web": "0"},
		HostVariables: map[string]string{keyed(key, []byte(text)): "0"}, PortableVariables: map[string]string{},
	}
	if diff := cmp.Diff(want, start.describe([]string{"added", "web1"})); diff != "" {
		t.Error(diff)
	}
	if again := start.describe([]string{"web1"}); again != nil {
		t.Errorf("it is described again: %+v", again)
	}
}
