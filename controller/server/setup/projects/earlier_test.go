package projects

import (
	"os"
	"testing"

	"volant/controller/server/setup/settings"
	"volant/internal/testkit/gittest"
)

func TestEarlierCommitIsParsedOnceWhileItsCheckoutExists(t *testing.T) {
	t.Parallel()
	g := gittest.New(t)
	first := g.Commit("jobs: {old: {playbook: site.yml}}\n")
	g.Commit("jobs: {new: {playbook: site.yml}}\n")
	m := newManager(t, infra(t, settings.Project{Git: gitHost(t, g, "oauth2", func() {}), Branch: "main", Token: "secret"}, token))
	must(t, m.Sync(t.Context(), "infra"), m.Restore(t.Context(), m.Get("infra"), first))
	p, err := m.At(m.Get("infra"), first)
	must(t, err)
	if again, err := m.At(m.Get("infra"), first); again != p || p.Commit != first || err != nil {
		t.Errorf("expected the same content of %s, got %+v, %v", first, again, err)
	}

	must(t, os.RemoveAll(p.Path))
	if _, err := m.At(m.Get("infra"), first); err == nil {
		t.Error("expected the commit to be unavailable without its checkout")
	}
}
