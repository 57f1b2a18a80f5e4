package jobruns_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"volant/controller/project/yamlfile"
	"volant/controller/server/model"
	"volant/controller/server/setup/settings"
	"volant/internal/testkit/gittest"
)

func TestAuditLogHasCommandsAndEditsOfAStoppedServer(t *testing.T) {
	t.Parallel()
	f, g := bareFixture(t), gittest.New(t)
	g.Commit("jobs: {site: {playbook: site.yml}}\n")
	f.database = "" // the commands read it from server.yml
	teams := map[string]yamlfile.At[model.Team]{"ops": {Value: model.Team{Users: []string{"ben"}}}}
	f.with = func(s *settings.Settings) {
		s.Projects, s.Teams = map[string]settings.Project{"infra": {Git: g.Dir}}, teams
	}
	write(t, filepath.Join(f.dir, settings.Name), "projects: {infra: {git: "+g.Dir+"}}\n")
	const secret = "walnut-cabinet-17"
	serve := func(args ...string) {
		t.Helper()
		cmd := exec.CommandContext(t.Context(), filepath.Join(os.Getenv("VOLANT_BIN"), "volant"), append([]string{"serve"}, append(args, "--dir", f.dir)...)...)
		cmd.Stdin = strings.NewReader(secret)
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("volant serve %s: %v\n%s", args, err, out)
		}
	}

	serve("secret", "set", "early") // there is no database yet
	f.start()
	t.Cleanup(func() { f.stop() })
	serve("secret", "set", "deploy")
	serve("secret", "rm", "early")
	f.post("ana", "/jobs/infra", nil)
	f.stop()
	serve("secret", "rekey")
	serve("reindex")
	teams = map[string]yamlfile.At[model.Team]{"ops": {Value: model.Team{Users: []string{"cora"}, LDAP: []string{"admins"}}}}
	f.start()

	log := f.says("/access/log.csv", "secret set,deploy,\"for infra, on the command line\"", "secret removed,early", "secrets rekeyed",
		"index rebuilt", "project synced,infra", "team changed,ops,\"added: LDAP group admins, user cora; removed: user ben\"")
	if strings.Contains(log, secret) || strings.Count(log, "team changed") != 1 {
		t.Errorf("expected no secret, and one change of a team:\n%s", log)
	}
}
