package requests_test

import (
	"strings"
	"testing"

	"volant/controller/server/model"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/worktest"
)

// TestCommandIsShownExactly expects the audit log to have the whole command without its secrets,
// and a command that cannot be shown to be refused if it needs approval.
func TestCommandIsShownExactly(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		long := "echo " + strings.Repeat("x", 60_000) + "; touch y"
		for _, guarded := range []bool{false, true} {
			yml := "adhoc: {}"
			if guarded {
				yml = "adhoc: {approve: leads}"
			}
			e, _, _ := worktest.InDirectory(t, yml)
			admin := worktest.As(t, "carla")
			for _, c := range []struct {
				pattern, args, want string
				refused             bool // if it needs approval
			}{
				{"web", `{"cmd": "touch x"}`, `web -m shell -a '{"cmd": "touch x"}'`, false},
				{"web", `PASSWORD="$(touch x)" uptime`, `-a 'PASSWORD="$(touch x)" uptime'`, false},
				{"web", "x --password hunter2 https://ana:hunter2@example.com/", "-a 'x --password ******** https://ana:********@example.com/'", false},
				{"web", "echo 'a'\nreboot", `-a $'echo \'a\'\nreboot'`, false},
				{"web -m ping", "true", `'web -m ping' -m shell`, false},
				{"web", long, "-a '" + long + "' --forks 2", false},
				{"web", "PASSWORD=reboot; $PASSWORD", "-a 'PASSWORD=reboot; $PASSWORD'", true},
				{"web", "echo \u202ea\r\x1b[2K\u200b\u00a0", `-a $'echo \u202ea\r\x1b[2K\u200b\u00a0'`, true},
				{"web\u200b", "true", `$'web\u200b' -m shell`, true},
			} {
				command := &model.Command{Pattern: c.pattern, Module: "shell", Args: c.args, Forks: 2}
				_, err := e.Requests.Submit(admin, "infra", "adhoc", model.Options{Command: command}, "")
				if want := guarded && c.refused; want != (model.Refusal(err) != "") || (!want && err != nil) {
					t.Errorf("%.80q, guarded: %v: want refused: %v, got %v", c.args, guarded, want, err)
				}
				if err != nil {
					continue
				}
				entries, err := e.Access.Entries(admin, model.AuditQuery{Most: 1})
				must(t, err)
				if len(entries) != 1 || !strings.Contains(entries[0].Detail, c.want) {
					t.Errorf("want %.200s in the audit log, got %.200v", c.want, entries)
				}
			}
		}
	})
}

func TestAdhocCheckNeedsApproval(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		for yml, want := range map[string]model.RequestState{"adhoc: {approve: leads}": model.RequestAwaitingApproval, "adhoc: {}": model.RequestQueued} {
			e, _, _ := worktest.InDirectory(t, yml)
			command := &model.Command{Pattern: "web", Module: "slurp", Args: "src=/etc/motd", Become: true}
			q, err := e.Requests.Submit(worktest.As(t, "carla"), "infra", "adhoc", model.Options{Command: command, Check: true}, "")
			must(t, err)
			e.Expect(t, q.ID, want, "")
		}
	})
}
