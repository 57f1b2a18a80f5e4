package jobruns_test

import (
	"net/url"
	"os"
	"path/filepath"
	"testing"

	"volant/e2e/harness"
)

func TestFirstCheckOfThePatchPlaybookFindsACurrentHostInSync(t *testing.T) {
	lab := harness.ParallelHost(t)
	lab.MustExec("h1", "rm -f /etc/apt/sources.list /etc/apt/sources.list.d/*")
	lab.AptRepository("h1").Publish(harness.Package{Name: "demo", Version: "1"})
	files := map[string]string{"volant.yml": "jobs: {patch: {playbook: patch.yml, inventory: hosts}}\n"}
	for name, path := range map[string]string{"hosts": lab.Inventory(), "patch.yml": filepath.Join(harness.Root(t), "contrib", "patch.yml")} {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		files[name] = string(text)
	}

	f := bareFixture(t)
	writeTree(t, f.project, files)
	f.start()
	at, _ := f.post("ana", "/jobs/infra/patch", url.Values{"what": {"check"}})
	f.until(at, "")
	f.says("/api/v2/hosts/h1", `"reasons":["checked"]`)
}
