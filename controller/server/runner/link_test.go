package runner

import "testing"

func TestLinkingARecordUpdatesOpenPages(t *testing.T) {
	r, ana, now := queue(t, "jobs:\n  site: {playbook: site.yml}\n")
	q := ask(ana, t, r, Options{})
	if !r.claims(t, q.ID) {
		t.Fatal("expected the request to start")
	}
	must(t, r.set(ana, `INSERT INTO runs (id, title, command, state, code, begun, ended, who, machine, directory, origin, commit_id, branch, dirty, checked, limited,
		variables, tasks, ok, changed, failed, unreachable, states, size, modified, error, request)
		VALUES ('short', '', '', 'ok', 0, $1, 0, '', '', '', '', '', '', false, false, '', '', 0, 0, 0, 0, 0, '', 0, 0, '', $2)`, now.UnixMilli(), q.ID))
	before, _ := r.History.Changes.Value()
	must(t, r.link(t.Context()))
	if after, _ := r.History.Changes.Value(); r.stateOf(t, q.ID).Run != "short" || after == before {
		t.Errorf("expected the run short and a new version of the pages, got %q and version %v", r.stateOf(t, q.ID).Run, after)
	}
}
