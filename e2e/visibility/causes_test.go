package visibility_test

import (
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"volant/controller/server/setup/settings"
	"volant/internal/testkit/testneed"
)

func TestCausesNameNoHostOutsideAJobWithItsOwnRights(t *testing.T) {
	testneed.SystemTier(t) // the next listing of the inventory is 30 seconds away
	t.Parallel()
	s := newSite(t)
	set, err := settings.Read(s.dir)
	must(t, err)
	write := func(name, text string) {
		must(t, os.WriteFile(filepath.Join(set.Projects["infra"].Path, name), []byte(text), 0o600))
	}
	const hosts = "[zqapp_group]\nzqapp_name\n[all:vars]\nansible_connection=local\n[peers]\nzqidle_name\n"
	write("peers", hosts)
	write("narrow.yml", fmt.Sprintf("- {hosts: zqapp_group, gather_facts: false, tasks: [copy: {content: '{{ groups.peers | length }}', dest: %s/peers}]}\n", t.TempDir()))
	write("volant.yml", "defaults: {inventory: peers, playbook: narrow.yml}\njobs: {narrow: {}, open: {}}\n")
	s.await("/api/v2/jobs", `"open"`)
	must(t, s.people["ana"].PostForm(s.address+"/pause", url.Values{}).Err())
	s.runOf(s.launch("paul", "narrow", "{}"))
	s.runOf(s.launch("olga", "open", "{}"))

	write("peers", hosts+"zqidle_new\n")
	s.await("/api/v2/findings?job=infra/open", "Group peers gained zqidle_new")
	s.await("/api/v2/findings?job=infra/narrow", "Group peers gained")
	body := s.people["paul"].Get(s.address + "/api/v2/findings").Body
	if !strings.Contains(body, "Group peers gained 1 other host") || strings.Contains(body, "zqidle") {
		t.Errorf("expected a cause without the hidden host, got %s", body)
	}
}
