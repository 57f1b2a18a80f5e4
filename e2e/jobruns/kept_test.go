package jobruns_test

import (
	"fmt"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"

	"volant/controller/report/record"
	"volant/controller/server/setup/settings"
	"volant/internal/testkit/gittest"
)

func TestRecordListsTheFilesThatWereRight(t *testing.T) {
	t.Parallel()
	f, repository, root := bareFixture(t), gittest.New(t), t.TempDir()
	for _, name := range []string{"motd", "lines", "private", "wrong"} {
		write(t, filepath.Join(root, name), "text\n")
	}
	commitFiles(t, repository, map[string]string{
		"volant.yml": fmt.Sprintf("jobs: {site: {playbook: site.yml, inventory: hosts, vars: {root: %q}}}\n", root),
		"hosts":      "a ansible_connection=local\n",
		"motd":       "text\n",
		"site.yml": `- hosts: all
  gather_facts: false
  tasks:
    - copy: {src: motd, dest: "{{ root }}/"}
    - lineinfile: {path: "{{ root }}/lines", line: text}
    - {lineinfile: {path: "{{ root }}/private", line: text}, no_log: true}
    - copy: {content: other, dest: "{{ root }}/wrong"}
    - stat: {path: "{{ root }}"}
`,
	})
	f.with = func(s *settings.Settings) { s.Projects = map[string]settings.Project{"infra": {Git: repository.Dir}} }
	f.start()
	t.Cleanup(func() { f.stop() })
	f.says("/jobs", "/jobs/infra/site")

	at, text := f.api("ana", "/api/v2/jobs/infra/site/launch", map[string]any{})
	if at == "" {
		t.Fatal(text)
	}
	report, err := record.Dir(filepath.Join(f.dir, "records")).Read(f.until(at, ""))
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff([]string{filepath.Join(root, "lines"), filepath.Join(root, "motd")}, report.Kept); diff != "" {
		t.Errorf("expected the files that needed no change (-want +got):\n%s", diff)
	}
}
