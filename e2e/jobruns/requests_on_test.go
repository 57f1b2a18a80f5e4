package jobruns_test

import (
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"volant/e2e/harness"
)

// TestRequestsAreDecidedFromTheCommandLine runs testdata/requests.txtar against three requests of ana.
func TestRequestsAreDecidedFromTheCommandLine(t *testing.T) {
	f := newFixture(t)
	_, body := f.post("ana", "/access/invitations", url.Values{"name": {"ben"}, "role": {"operator"}})
	f.join("ben", harness.ServerInvitation(body))
	for _, launch := range []string{`{"limit": "localhost", "reason": "first"}`, `{"reason": "second"}`, `{"limit": "all", "reason": "third"}`} {
		if err := f.people["ana"].Call(f.address+"/api/v2/jobs/infra/guarded/launch", launch, new(struct{})); err != nil {
			t.Fatal(err)
		}
	}
	f.post("ana", "/pause", url.Values{"hold": {"1"}, "reason": {"approved requests stay queued"}})
	testscript.Run(t, testscript.Params{
		Files: []string{"testdata/requests.txtar"},
		Setup: func(env *testscript.Env) error {
			env.Setenv("PATH", os.Getenv("VOLANT_BIN")+":"+env.Getenv("PATH"))
			env.Setenv("URL", f.address)
			for who := range f.people {
				_, body := f.post(who, "/account/tokens", url.Values{"name": {"laptop"}, "scope": {"admin"}, "days": {"1"}})
				if err := os.WriteFile(filepath.Join(env.WorkDir, who), regexp.MustCompile(`volant_[A-Z2-7]{33}`).Find([]byte(body)), 0o600); err != nil {
					return err
				}
			}
			return nil
		},
		Cmds: map[string]func(*testscript.TestScript, bool, []string){"digest": func(ts *testscript.TestScript, _ bool, args []string) {
			found := regexp.MustCompile(`(?m)^digest: (\w{64})$`).FindStringSubmatch(ts.ReadFile("stdout"))
			if found == nil {
				ts.Fatalf("expected a digest in the output")
			}
			ts.Setenv(args[0], found[1])
		}},
	})
}
