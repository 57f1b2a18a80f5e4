package relay

import (
	"context"
	"crypto/ed25519"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/setup/projects"
	"volant/controller/server/setup/settings"
	"volant/controller/server/storage/store"
	"volant/internal/testkit/storetest"
	"volant/wire/outbound"
)

// site has the open projects infra and lab, and shop with access.
type site struct {
	*testing.T
	*Hosts
}

func newSite(t *testing.T) site {
	t.Parallel()
	return openSite(t)
}

// openSite is newSite for simulated time, in which a test cannot become parallel.
func openSite(t *testing.T) site { return openSiteWith(t, storetest.Open) }

func openSiteWith(t *testing.T, open func(testing.TB, string) (*store.DB, error)) site {
	dir, set := t.TempDir(), &settings.Settings{Projects: map[string]settings.Project{}}
	const converging = "{playbook: p.yml, inventory: volant.enrolled, converge: true}"
	for name, list := range map[string]string{
		"infra": "web: " + converging + ", base: " + converging + ", plain: {playbook: p.yml, inventory: volant.enrolled}, cloud: {playbook: p.yml, inventory: 'a,', converge: true}",
		"lab":   "base: " + converging, "shop": "pay: " + converging,
	} {
		p := settings.Project{Path: t.TempDir()}
		if name == "shop" {
			p.Access = &settings.Access{}
		}
		set.Projects[name] = p
		for file, text := range map[string]string{"volant.yml": "jobs: {" + list + "}", "p.yml": "[]"} {
			if err := os.WriteFile(filepath.Join(p.Path, file), []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
		}
	}
	db, err := open(t, filepath.Join(dir, "volant.db"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = db.Close() })
	h := NewHosts(db, slog.New(slog.DiscardHandler))
	h.Projects = projects.New(projects.Config{Dir: dir, DB: db, Settings: set, Log: h.Log})
	h.Reserved = func(_ context.Context, project string) (map[string]bool, error) {
		return map[string]bool{project + "-db": true, project + "-db-2": true}, nil
	}
	return site{t, h}
}

func (s site) tryLink(ctx context.Context, e *model.Enrollment) (string, error) {
	if e.Hosts == 0 {
		e.Hosts = 100
	}
	e.Expires, e.Who = time.Now().Add(time.Hour), "root"
	return s.Enroll(ctx, e)
}

func (s site) link(e model.Enrollment) string {
	s.Helper()
	token, err := s.tryLink(s.Context(), &e)
	if err != nil {
		s.Fatal(err)
	}
	return token
}

func agentKey(n int) ed25519.PublicKey { return fmt.Appendf(nil, "%032d", n) }

// join returns the name that an agent gets, or why it gets none.
func (s site) join(agent int, hello outbound.Hello) string {
	w, err := s.admit(s.Context(), agentKey(agent), fmt.Sprintf("192.0.2.%d:1", agent), hello)
	if err != nil {
		return "error: " + err.Error()
	}
	return w.Name + w.Refused
}

func (s site) wantName(agent int, token, claimed, want string) {
	s.Helper()
	if got := s.join(agent, outbound.Hello{Token: token, Name: claimed}); !matches(got, want) {
		s.Errorf("agent %d claims %s: expected %q, got %q", agent, claimed, want, got)
	}
}

// matches compares a name exactly, and looks for a part of a message.
func matches(got, want string) bool {
	return got == want || strings.Contains(want, " ") && strings.Contains(got, want)
}

func (s site) host(name string) model.EnrolledHost {
	s.Helper()
	h, err := s.DB.EnrolledHostNamed(s.Context(), name)
	if h == nil {
		s.Fatalf("expected the host %s, got %v", name, err)
	}
	return *h
}

func TestLinkNamesOnlyJobsThatCanConvergeOnItsHosts(t *testing.T) {
	s := newSite(t)
	viewer := model.WithPermissions(t.Context(), &model.Permissions{Others: model.RightView})
	if _, err := s.tryLink(viewer, &model.Enrollment{Jobs: []string{"web"}}); err == nil || !strings.Contains(err.Error(), "may not run") {
		t.Errorf("expected a viewer to be refused, got %v", err)
	}
	for _, c := range []struct{ project, jobs, want string }{
		{"", "web lab/base infra/web", "infra/web,lab/base"},
		{"shop", "pay", "shop/pay"},
		{"", "base", "Several projects"},
		{"", "infra/none", "no job"},
		{"", "plain", "not have converge"},
		{"", "cloud", "not use the inventory"},
		{"", "pay", "cannot see"},
		{"lab", "web", "cannot see"},
	} {
		e := &model.Enrollment{Project: c.project, Jobs: strings.Fields(c.jobs)}
		_, err := s.tryLink(t.Context(), e)
		got := strings.Join(e.Jobs, ",")
		if err != nil {
			got = err.Error()
		}
		if !matches(got, c.want) {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

func TestHostGetsTheJobsOfItsLink(t *testing.T) {
	s := newSite(t)
	token := s.link(model.Enrollment{Jobs: []string{"web"}, Names: []string{"web-*"}})
	s.wantName(1, token, "db-1", "does not allow")
	s.wantName(1, token, "web-1", "web-1")
	if h := s.host("web-1"); !slices.Equal(h.Jobs, []string{"infra/web"}) || time.Since(h.Enrolled) > time.Minute {
		t.Errorf("expected infra/web and the time of enrollment, got %+v", h)
	}
	if entries, err := s.DB.AuditEntries(t.Context(), model.AuditQuery{Text: "job infra/web, name web-*", Most: 9}); len(entries) != 1 {
		t.Errorf("expected one entry in the audit log, got %v, %v", entries, err)
	}
}

func TestAdmitChangesAllHostsOrNone(t *testing.T) {
	s := newSite(t)
	s.wantName(1, s.link(model.Enrollment{}), "a", "a")
	s.wantName(2, s.link(model.Enrollment{Project: "lab"}), "b", "b")
	for i, c := range []struct {
		hosts  string
		change JobChange
		want   string // the jobs of a
		fails  bool
	}{
		{"a b", AddJobs([]string{"web"}), "", true},
		{"a c", AddJobs([]string{"web"}), "", true},
		{"a", AddJobs([]string{"web"}), "infra/web", false},
		{"a b a", AddJobs([]string{"lab/base"}), "infra/web lab/base", false},
		{"a", RemoveJobs([]string{"pay"}), "infra/web lab/base", true},
		{"a", RemoveJobs([]string{"web"}), "lab/base", false},
		{"a", SetJobs(nil), "", false},
	} {
		err := s.Admit(t.Context(), strings.Fields(c.hosts), c.change)
		if got := strings.Join(s.host("a").Jobs, " "); got != c.want || (err != nil) != c.fails {
			t.Errorf("step %d: expected %q, got %q, %v", i, c.want, got, err)
		}
	}
	if entries, err := s.DB.AuditEntries(t.Context(), model.AuditQuery{Action: "host admitted", Most: 9}); len(entries) != 5 {
		t.Errorf("expected 5 entries in the audit log, got %v, %v", entries, err)
	}
}
