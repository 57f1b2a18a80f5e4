package ui_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"volant/controller/report/record"
	"volant/internal/testkit/sample"
	"volant/internal/testkit/storetest"
)

func TestFormsTakeThePromptValuesOfEarlierRuns(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{
		"site.yml":   "- hosts: all\n",
		"volant.yml": "jobs:\n  site: {playbook: site.yml, prompts: {version: {default: '1'}, reboot: {type: bool}, db_password: {}}}\n",
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	s := newSite(t, dir)
	id := s.add(sample.Run{Begun: time.Now().Add(-time.Minute), Job: "infra/site", Request: 1, Check: true, Hosts: []string{"web1"}, Tasks: []sample.Task{{
		Name: "Configure",
		On:   func(string) sample.Outcome { return sample.Outcome{Is: record.Changed} },
	}}})
	storetest.Exec(t, s.services.DB, `INSERT INTO requests (project, job, state, spec, who, reason, asked, run)
		VALUES ('infra', 'site', 'over', $1, 'ana', '', 0, $2)`, specWithAnswers(`{"version": "7", "reboot": "false", "db_password": "hunter22"}`), id)
	const remediate = "/jobs/infra/site/remediate?limit=web1"
	if strings.Contains(s.expect(remediate, `<code>version</code>: 1<`), "hunter22") {
		t.Error("expected the form to leave out the answers of a check")
	}

	rerun := "/jobs/infra/site?on=all&again=" + id
	if strings.Contains(s.expect(rerun, `name="prompt.db_password" type="password" autocomplete="off" required`), "hunter22") {
		t.Error("expected a rerun to ask again for a password that is stored")
	}
	later := s.add(sample.Run{Begun: time.Now(), Job: "infra/site", Request: 2, Check: true, Hosts: []string{"web1"}, Tasks: []sample.Task{{Name: "Configure"}}})
	storetest.Exec(t, s.services.DB, `INSERT INTO requests (project, job, state, spec, who, reason, asked, run)
		VALUES ('infra', 'site', 'over', $1, 'ana', '', 0, $2)`, specWithAnswers("{}"), later)
	if strings.Contains(s.expect(rerun, "Choose Preview"), "No changes on") {
		t.Error("expected no prediction from a check with other prompt values")
	}

	for i, host := range []string{"web1", "web2"} {
		run := s.add(sample.Run{Begun: time.Now().Add(time.Duration(i+1) * time.Second), Job: "infra/site", Request: int64(i + 3), Limit: host, Hosts: []string{host}, Tasks: []sample.Task{{
			Name: "Configure",
			On:   func(string) sample.Outcome { return sample.Outcome{Is: record.Failed} },
		}}})
		storetest.Exec(t, s.services.DB, `INSERT INTO requests (project, job, state, spec, who, reason, asked, run, begun)
			VALUES ('infra', 'site', 'over', $1, 'ana', '', 0, $2, $3)`,
			specWithAnswers(`{"version": "for-`+host+`", "db_password": "hunter22"}`), run, time.Now().UnixMilli())
	}
	if strings.Contains(s.expect(remediate, "for-web1", `name="prompt.db_password" type="password"`), "hunter22") {
		t.Error("expected the form to leave out the masked answer")
	}
	if page := s.expect(remediate+",web2", "need 2 separate runs", "for-web1", "for-web2"); strings.Count(page, "Run on 1 host") != 2 {
		t.Error("expected a button for each host, since their prompt values differ")
	}
}

// specWithAnswers returns the stored spec of a request by ana. answers are JSON.
func specWithAnswers(answers string) string {
	return `{"project": "infra", "job": "site", "requester": {"kind": "user", "name": "ana"}, "options": {"answers": ` + answers + "}}"
}
