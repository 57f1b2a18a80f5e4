package projects

import (
	"context"
	"strings"
	"testing"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/setup/settings"
	"volant/controller/server/storage/store"
	"volant/internal/testkit/gittest"
)

// fetched returns a server that has the first commit of a repository.
func fetched(t *testing.T) (_ *Manager, _ *gittest.Remote, first string) {
	t.Helper()
	g := gittest.New(t)
	first = g.Commit(siteJob)
	m := newManager(t, infra(t, settings.Project{Git: g.Dir, Branch: "main"}, ""))
	must(t, m.Sync(t.Context(), "infra"))
	return m, g, first
}

func TestRequestsShareARefreshUntilItStarts(t *testing.T) {
	m, g, _ := fetched(t)
	s := m.state("infra")
	second := g.Commit(siteJob + "# second\n")
	hasFetched, proceed := make(chan struct{}, 2), make(chan struct{})
	m.Pushed = func(ctx context.Context, _, _ string, record func(*store.Tx) error) error {
		hasFetched <- struct{}{}
		<-proceed
		return m.DB.Update(ctx, record)
	}
	started := s.joinRefresh(t.Context())
	started.deadline = time.Now().Add(never)
	<-hasFetched

	third := g.Commit(siteJob + "# third\n")
	next := s.joinRefresh(t.Context())
	if next == started || s.joinRefresh(t.Context()) != next {
		t.Errorf("expected later requests to share one sync after that of %s", second)
	}
	close(proceed)
	<-next.done
	expect(t, m, third, "")
}

func TestRequestDoesNotWaitForAGitHostThatHangs(t *testing.T) {
	m, _, first := fetched(t)
	s := m.state("infra")
	s.locks.syncing.Lock() // as by a poll that gets no answer
	r := s.joinRefresh(t.Context())
	r.deadline = time.Now()

	err := m.Refresh(t.Context(), "infra")
	if p := m.Get("infra"); err != nil || p.Commit != first || !p.Outdated {
		t.Errorf("expected the last good commit, marked as outdated, got %+v and %v", p, err)
	}
	s.locks.syncing.Unlock()
	<-r.done
	if m.Get("infra").Outdated {
		t.Error("expected the end of the sync to clear the mark")
	}
}

func TestRequestIsRefusedWhileANewerCommitIsPrepared(t *testing.T) {
	m, g, _ := fetched(t)
	s := m.state("infra")
	second := g.Commit(siteJob + "# second\n")
	s.locks.syncing.Lock() // as by a poll that installs requirements
	s.setPreparing(second)
	r := s.joinRefresh(t.Context())
	r.deadline = time.Now()

	if err := m.Refresh(t.Context(), "infra"); !strings.Contains(model.Refusal(err), model.ShortCommit(second)) {
		t.Errorf("expected a refusal that names %s, got %v", second, err)
	}
	s.locks.syncing.Unlock()
	<-r.done
	expect(t, m, second, "")
}

func TestRefreshOutlastsItsRequest(t *testing.T) {
	m, g, _ := fetched(t)
	s := m.state("infra")
	second := g.Commit(siteJob + "# second\n")
	ctx, cancel := context.WithCancel(t.Context())
	s.locks.syncing.Lock()
	r := s.joinRefresh(ctx)
	cancel()
	s.locks.syncing.Unlock()
	<-r.done
	expect(t, m, second, "")
}
