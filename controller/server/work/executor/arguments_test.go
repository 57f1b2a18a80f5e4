package executor

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"volant/controller/project/config"
	"volant/controller/project/inventory"
	"volant/controller/server/model"
	"volant/controller/server/storage/osuser"
)

// TestLongLimitIsPassedAsFile: a limit with thousands of hosts is passed as a file, and stays within the job's limit.
func TestLongLimitIsPassedAsFile(t *testing.T) {
	dir := t.TempDir()
	text := "[web]\n"
	var chosen []string
	for i := range many {
		text += fmt.Sprintf("web%d.example.com\n", i)
		if i%2 == 0 {
			chosen = append(chosen, fmt.Sprintf("web%d.example.com", i))
		}
	}
	text += "[db]\ndb1\n"
	if err := os.WriteFile(filepath.Join(dir, "hosts"), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	c, err := config.Load(config.Source{Getenv: func(string) (string, bool) { return "", false }, Dir: dir})
	if err != nil {
		t.Fatal(err)
	}
	for own, want := range map[string]int{"": many/2 + 1, "web": many / 2, "all,!web0.example.com": many / 2, "db": 1} {
		var texts osuser.Files
		limit, _, err := limitOf(own, model.Options{Hosts: append([]string{"db1"}, chosen...)}, &texts)
		limit, ok := strings.CutSuffix(limit, "&@/proc/self/fd/3")
		if err != nil || len(texts.Texts) != 1 || !ok {
			t.Fatalf("%q: %s, %v", own, limit, err)
		}
		path := filepath.Join(dir, "limit")
		if err := os.WriteFile(path, []byte(texts.Texts[0]), 0o600); err != nil {
			t.Fatal(err)
		}
		inv, err := inventory.Load(t.Context(), []string{filepath.Join(dir, "hosts")}, inventory.Options{Config: c, Dir: dir})
		if err != nil {
			t.Fatal(err)
		}
		begun := time.Now()
		if err := inv.Limit(limit + "&@" + path); err != nil {
			t.Fatal(err)
		}
		hosts, err := inv.Select("all")
		if err != nil || len(hosts) != want {
			t.Errorf("within %q are %d hosts, not %d: %v", own, len(hosts), want, err)
		}
		t.Logf("within %q it takes %d ms", own, time.Since(begun).Milliseconds())
	}
}

func TestLimitLeavesOutHeldHosts(t *testing.T) {
	for _, c := range []struct {
		own  string
		o    model.Options
		want string
	}{
		{"", model.Options{Held: []string{"web1"}}, "all,localhost,!web1"},
		{"web:db", model.Options{Held: []string{"web1", "web2"}}, "web,db,!web1,!web2"},
		{"", model.Options{Held: []string{"web1"}, Hosts: []string{"web1", "web2"}}, "web2"},
		{"web", model.Options{Held: []string{"::1", "a*"}}, "web,@/proc/self/fd/3!~^::1$\n!~^a\\*$\n"},
		{"", model.Options{Held: []string{"web1"}, Hosts: []string{"web1"}}, "error"},
	} {
		files := &osuser.Files{}
		got, _, err := limitOf(c.own, c.o, files)
		got += strings.Join(files.Texts, "")
		if err != nil {
			got = "error"
		}
		if got != c.want {
			t.Errorf("%q with %+v: expected %q, got %q", c.own, c.o, c.want, got)
		}
	}
}

// many is how many hosts a rerun must support.
const many = 10_000
