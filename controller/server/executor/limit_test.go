package executor

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"volant/controller/config"
	"volant/controller/inventory"
	"volant/controller/server/model"
	"volant/controller/server/osuser"
)

func TestWithin(t *testing.T) {
	for _, c := range [][3]string{
		{"", "", ""},
		{"web", "", "web"},
		{"", "web1,web2", "web1,web2"},
		{"web", "web1", "web,&~^(web1)$"},
		{"", "web[0:2]", "web[0:2]"},
		{"web", "web1, db*.x", `web,&~^(web1|db.*\.x)$`},
		{"web", "!web3", "web,!web3"},
		{"web:db", "web1:db?", "web,db,&~^(web1|db.)$"},
		{"web", "~web[12]", "web,&~^((?:web[12]).*)$"},
	} {
		if got, err := within(c[0], c[1]); got != c[2] || err != nil {
			t.Errorf("%s within %s: %s, %v; want %s", c[1], c[0], got, err, c[2])
		}
	}
	for _, c := range [][2]string{{"", ","}, {"web", " "}, {"web", " , "}, {"web", "web[0]"}, {"", "@/etc/passwd"}, {"web", "!a:@/etc/passwd"}, {"", "&@/etc/passwd"}, {"web", "a &@/etc/passwd"}} {
		if got, err := within(c[0], c[1]); err == nil {
			t.Errorf("%q within %q: %s", c[1], c[0], got)
		}
	}
}

// many is how many hosts somebody can run a job on again.
const many = 10_000

// TestManyHosts: a limit to thousands of hosts is a file, and stays within that of the job.
func TestManyHosts(t *testing.T) {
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

// TestMarked: marks are short enough for an address, and mean the same hosts again.
func TestMarked(t *testing.T) {
	names := make([]string, many)
	for i := range names {
		names[i] = fmt.Sprint(i)
	}
	for name, want := range map[string]func(i int) bool{
		"one": func(i int) bool { return i == 7 }, "all": func(int) bool { return true }, "every second": func(i int) bool { return i%2 == 1 }, "the last": func(i int) bool { return i == many-1 },
	} {
		var places []int
		var hosts []string
		for i := range many {
			if want(i) {
				places, hosts = append(places, i), append(hosts, names[i])
			}
		}
		which := Marked(append(places, -1, many), many)
		got, err := which.marked(names)
		if err != nil || !slices.Equal(got, hosts) || len(which) > 2000 {
			t.Errorf("%s: %d hosts of %d, in %d characters: %v", name, len(got), len(hosts), len(which), err)
		}
		if _, err := which.marked(names[1:]); err == nil {
			t.Errorf("%s: they count for other hosts, too", name)
		}
	}
	for _, wrong := range []Which{"10000", "10000x1", "10000b!", "7r1"} {
		if got, err := wrong.marked(names); err == nil {
			t.Errorf("%s names %v", wrong, got)
		}
	}
}
