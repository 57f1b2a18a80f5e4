package plans

import (
	"os"
	"strings"
	"testing"

	"volant/e2e/harness"
)

func TestPackageTasksAreApplied(t *testing.T) {
	s := &site{Lab: harness.ParallelHost(t)}
	s.File("ansible.cfg", "[defaults]\ngathering = explicit\ninventory = "+s.Inventory()+"\n")
	tasks := func(list string) { s.File("site.yml", "[{hosts: all, become: true, tasks: ["+list+"]}]") }
	exec := func(command string) {
		t.Helper()
		if out, code := s.Exec("h1", command); code != 0 {
			t.Fatalf("expected %q to succeed, got %s", command, out)
		}
	}
	const expire = "touch -c -d '2 days ago' /var/lib/apt/lists /var/lib/apt/periodic/update-success-stamp"

	checkLostGroups(s)

	// Without lists, check mode does not find the package.
	exec("rm -rf /var/lib/apt/lists/*_*")
	tasks(`{apt: {update_cache: true}, changed_when: false}, apt: {name: hello}`)
	s.volant("plan site.yml --out site.plan --detailed-exitcode", 2, "hello")
	s.volant("apply site.plan", 0)

	// The cache expires between the plan and its apply, and libc6 is only marked as manually installed.
	exec("apt-mark auto libc6 && touch -c /var/lib/apt/lists /var/lib/apt/periodic/update-success-stamp")
	tasks(`apt: {cache_valid_time: 3600}, apt: {name: bash, update_cache: true}, apt: {name: libc6, cache_valid_time: 3600}, apt: {autoremove: true}, apt: {clean: true}`)
	if r := s.report(0, "--out", "site.plan"); len(r.Entries) > 0 {
		t.Errorf("expected an empty plan, got %+v", r.Entries)
	}
	exec(expire)
	s.volant("apply site.plan", 0)

	// The check mode of locale_gen reports no change.
	s.Env = append(s.Env, "ANSIBLE_COLLECTIONS_PATH="+os.Getenv("VOLANT_TEST_COLLECTIONS"))
	exec("apt-get install -y locales")
	tasks(`community.general.locale_gen: {name: en_GB.UTF-8}`)
	s.volant("plan site.yml --out site.plan --detailed-exitcode", 2, "en_GB.UTF-8")
	s.volant("apply site.plan", 0)
	s.volant("plan site.yml --detailed-exitcode", 0)

	// An autoremove names what an earlier task leaves for it.
	exec("apt-get install -y jq")
	tasks(`apt: {name: jq, state: absent}, apt: {autoremove: true}`)
	s.volant("plan site.yml --out site.plan", 0, "may remove more packages, including libjq1")
	s.volant("apply site.plan", 0)

	// Later tasks need what an autoremove takes away, as a dependency and by its name.
	for _, later := range []string{"jq", "libjq1"} {
		exec("apt-get install -y jq && apt-mark auto libjq1 && apt-get remove -y jq")
		tasks(`apt: {autoremove: true}, apt: {name: ` + later + `}`)
		s.volant("plan site.yml --out site.plan", 0, "follows an autoremove")
		s.volant("apply site.plan", 0)
	}

	// A removal is work whatever changed_when says, and makes a plan without it stale.
	tasks(`{apt: {autoremove: true}, changed_when: false}`)
	exec("apt-mark auto hello")
	if out := s.volant("plan site.yml --detailed-exitcode", 2); !strings.Contains(out, "- package") {
		t.Errorf("expected the removal of hello, got:\n%s", out)
	}
	exec("apt-mark manual hello")
	tasks(`apt: {autoremove: true}`)
	s.volant("plan site.yml --out site.plan --detailed-exitcode", 0)
	exec("apt-mark auto hello")
	s.volant("apply site.plan", 6, staleText)
	exec("hello")
}
