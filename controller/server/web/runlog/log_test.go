package runlog

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"volant/controller/report/record"
	"volant/internal/testkit/sample"
	"volant/internal/testkit/testwait"
)

func open(t *testing.T, c *Cache, dir, id string) *Log {
	t.Helper()
	s, err := record.Dir(dir).Summary(id)
	if err != nil {
		t.Fatal(err)
	}
	l, err := c.Open(s)
	if err != nil {
		t.Fatal(err)
	}
	return l
}

// tasks returns a page and its tasks.
func tasks(t *testing.T, l *Log, q Query) (p *Page, all []*View) {
	t.Helper()
	p, err := l.Page(t.Context(), q)
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range p.Sections {
		all = append(all, s.Tasks...)
	}
	return p, all
}

func different(n int) (list []sample.Task) {
	for i := range n {
		list = append(list, sample.Task{Name: fmt.Sprint("Task ", i+1), On: func(host string) sample.Outcome {
			return sample.Outcome{Is: record.Changed, Message: fmt.Sprintf("<%d on %s>", i+1, host)}
		}})
	}
	return list
}

func write(t *testing.T, run sample.Run) (dir, id string) {
	t.Helper()
	dir = t.TempDir()
	id, err := sample.Write(dir, run)
	if err != nil {
		t.Fatal(err)
	}
	return dir, id
}

func TestPagesReachEveryTask(t *testing.T) {
	dir, id := write(t, sample.Run{Hosts: []string{"web1", `a"<b`}, Tasks: different(1100)})
	l := open(t, &Cache{}, dir, id)
	for _, text := range []string{"", `on A"<B>`} {
		seen := 0
		for q := (Query{Text: text}); ; {
			p, views := tasks(t, l, q)
			for _, v := range views {
				if seen++; v.ID != fmt.Sprint("t", seen) {
					t.Fatalf("search %q: got %s, want t%d", text, v.ID, seen)
				}
			}
			q.From = p.Next
			if p.Next == 0 {
				break
			}
		}
		if seen != 1100 {
			t.Errorf("search %q: got %d tasks, want 1100", text, seen)
		}
	}
	for _, q := range []Query{{At: "t1050"}, {At: "t1050", Result: "changed"}, {Last: true}} {
		found := false
		_, views := tasks(t, l, q)
		for _, v := range views {
			found = found || v.ID == "t1050" && len(v.Rows) == 2
		}
		if !found {
			t.Errorf("%+v: want task 1050 with its rows", q)
		}
	}
	if p, _ := tasks(t, l, Query{At: "t3-000000000000-1"}); !p.Missing {
		t.Error("want an unknown row to be reported")
	}
}

func TestLargeRunIsBoundedAndComplete(t *testing.T) {
	dir, id := write(t, sample.Run{Hosts: sample.Names("web", 600), Tasks: different(20)})
	l := open(t, &Cache{}, dir, id)
	_, views := tasks(t, l, Query{})
	if !l.Large() || len(views[0].Rows) != firstRows || views[0].After != 600-firstRows || !views[19].Deferred {
		t.Errorf("got %d rows, %d more, last task deferred: %t; want the first rows of the first tasks", len(views[0].Rows), views[0].After, views[19].Deferred)
	}
	if n := len(l.Report.Changed); n != 20 {
		t.Errorf("the report has %d changes, want 20", n)
	}
	ids := map[string]bool{}
	for skip := 0; skip < 600; skip += len(views[0].Rows) {
		_, views = tasks(t, l, Query{At: "t20", Only: true, Skip: skip})
		for _, row := range views[0].Rows {
			ids[row.ID] = true
		}
	}
	_, views = tasks(t, l, Query{Text: "<20 ON web555>"})
	if len(ids) != 600 || len(views) != 1 || len(views[0].Rows) != 1 {
		t.Fatalf("got %d rows and %d matching tasks, want 600 and one with one row", len(ids), len(views))
	}
	_, views = tasks(t, l, Query{At: views[0].Rows[0].ID + "-1", Only: true})
	if row := views[0].Rows[2]; !row.Expanded || row.Lines[0].Text != "<20 on web555>" {
		t.Errorf("got %+v, want the linked row", row)
	}
}

func TestRunningLogGrows(t *testing.T) {
	dir, c := t.TempDir(), &Cache{}
	run, err := sample.Begin(dir, sample.Run{Hosts: []string{"web1"}, Tasks: different(3)})
	if err != nil {
		t.Fatal(err)
	}
	run.Step()
	var before []*View
	testwait.Until(t, "the first task in the log", func() bool {
		if _, err := record.Dir(dir).Summary(run.ID()); err == nil {
			_, before = tasks(t, open(t, c, dir, run.ID()), Query{})
		}
		return len(before) == 1 && len(before[0].Rows) == 1
	})
	run.Step()
	if err := run.End(); err != nil {
		t.Fatal(err)
	}
	if p, after := tasks(t, open(t, c, dir, run.ID()), Query{At: before[0].Rows[0].ID}); p.Missing || len(after) != 2 {
		t.Errorf("got %d tasks, link missing: %t; want 2 and the link to hold", len(after), p.Missing)
	}
	if err := record.Dir(dir).Strip(run.ID()); err != nil {
		t.Fatal(err)
	}
	l := open(t, c, dir, run.ID())
	if _, views := tasks(t, l, Query{}); !l.Expired || views[0].Rows[0].Label != "changed" || len(views[0].Rows[0].Lines) > 0 {
		t.Errorf("got %+v, want only the status after the results have expired", views[0].Rows[0])
	}
}

func TestDamageIsReported(t *testing.T) {
	dir, id := write(t, sample.Run{Hosts: []string{"web1"}, Tasks: different(2)})
	s, err := record.Dir(dir).Summary(id)
	if err != nil {
		t.Fatal(err)
	}
	b, err := os.ReadFile(s.Path)
	if err == nil {
		err = os.WriteFile(s.Path, append(b, "not a segment"...), 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	l, err := (&Cache{}).Open(s)
	if err != nil {
		t.Fatal(err)
	}
	if _, views := tasks(t, l, Query{}); l.Damage == nil || len(views) != 2 {
		t.Errorf("got %d tasks and the damage %v, want both tasks and an error", len(views), l.Damage)
	}
}

func TestPathsBecomeRelative(t *testing.T) {
	for _, c := range []struct{ dir, text, want string }{
		{"/srv/infra", "Could not find '/srv/infra/files/a' or /srv/infra/b", "Could not find 'files/a' or b"},
		{"/srv/infra", "/backup/srv/infra/a /srv/infra2/a", "/backup/srv/infra/a /srv/infra2/a"},
		{"/srv/infra", "Origin: /cache/1f/roles/x/tasks/main.yml:3", "Origin: roles/x/tasks/main.yml:3"},
		{"/root", "/root/.ssh is missing", "/root/.ssh is missing"},
	} {
		p := PathsOf(&record.Report{Summary: &record.Summary{Run: &record.Run{Dir: c.dir}}, Tasks: []*record.TaskReport{{Path: "/cache/1f/roles/x/tasks/main.yml:1"}}})
		if got := p.Text(c.text); got != c.want {
			t.Errorf("in %s: got %q, want %q", c.dir, got, c.want)
		}
		if got := p.File(c.dir + "/site.yml:4"); strings.HasPrefix(got, "/") {
			t.Errorf("in %s: got %q, want a relative name", c.dir, got)
		}
	}
}
