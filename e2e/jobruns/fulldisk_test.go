package jobruns_test

import (
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"testing"

	"volant/controller/report/record"
	"volant/e2e/harness"
	"volant/internal/testkit/testwait"
	"volant/stage/disktest"
)

func TestRunStopsWhenTheServerDiskFills(t *testing.T) {
	t.Parallel()
	disk := disktest.New(t, 32<<10)
	s := &undoSite{fixture: bareFixture(t), root: t.TempDir()}
	s.dir = filepath.Join(disk.Dir, "server")
	inventory, err := os.ReadFile(harness.NewLab(t, "process", "2").Inventory())
	if err != nil {
		t.Fatal(err)
	}
	writeTree(t, s.root, map[string]string{"h1": "old\n", "h2": "old\n"})
	writeTree(t, s.project, map[string]string{
		"hosts": string(inventory), "volant.yml": "jobs: {site: {playbook: site.yml, inventory: hosts}}\n",
		"site.yml": fmt.Sprintf(`- hosts: all
  gather_facts: false
  tasks:
    - copy: {dest: "%[1]s/{{ inventory_hostname }}", content: first}
    - {debug: {msg: "{{ lookup('pipe', 'cat /dev/zero > %[2]s/filler; echo') }}"}, run_once: true}
    - copy: {dest: "%[1]s/{{ inventory_hostname }}", content: second}
`, s.root, disk.Dir),
	})
	s.start()
	t.Cleanup(func() { s.stop() })

	at, _ := s.post("ana", "/jobs/infra/site", url.Values{"what": {"run"}})
	records := record.Dir(filepath.Join(s.dir, "records"))
	if !testwait.Poll(testwait.Timeout, func() bool {
		id, _ := records.Find("last") // "" until the run has begun
		summary, err := records.Summary(id)
		return err == nil && summary.End != nil
	}) {
		t.Fatal("expected the record to get its end on the full disk")
	}
	s.expectFiles("on the full disk", "first first")

	disk.Empty()
	run := s.until(at, "no space left on device")
	s.says("/api/v2/runs/"+run, `"status":"failed"`)
	at, _ = s.post("ana", "/runs/"+run+"/undo", url.Values{"what": {"check"}, "scope": {"all"}})
	preview := s.until(at, "Would be undone: 2 hosts")
	at, _ = s.post("ana", "/runs/"+run+"/undo", url.Values{"what": {"undo"}, "from": {preview}})
	s.until(at, "Undone: 2 hosts")
	s.expectFiles("after the undo", "old old")
}
