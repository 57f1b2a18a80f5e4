package sample

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"volant/controller/report/record"
)

// fleet are the groups of a company's hosts.
var fleet = []struct {
	name  string
	hosts int
}{{"web", 250}, {"branch", 100}, {"db", 75}, {"cache", 40}, {"jump", 21}}

// playbooks of the company with their tasks.
var playbooks = map[string][]string{
	"site.yml": {
		"base : Read package state", "base : Install packages", "base : Configure time", "base : Configure log rotation", "users : Create accounts",
		"users : Remove accounts that left", "users : Install keys", "sshd : Configure", "sshd : Start at boot", "nginx : Install", "nginx : Configure worker limits",
		"nginx : Configure sites", "nginx : Start at boot", "monitoring : Install node_exporter", "monitoring : Configure alerts", "firewall : Open ports",
	},
	"patch.yml":    {"base : Hold the kernel", "base : Refresh package lists", "base : Upgrade packages", "base : Find old libraries", "base : Restart what uses them", "base : Reboot if needed"},
	"postgres.yml": {"postgres : Install", "postgres : Configure", "postgres : Create databases", "postgres : Ensure the replica is streaming", "postgres : Back up"},
	"certs.yml":    {"certs : Read expiry", "certs : Renew", "certs : Reload nginx"},
}

// History writes the records of some weeks of a company's fleet, up to now, and returns
// the names of the runs. The seed decides what happened.
func History(dir string, now time.Time, days int, seed uint64) ([]string, error) {
	rnd := rand.New(rand.NewPCG(seed, 1)) //nolint:gosec // no secrets
	groups := map[string][]string{}
	var all []string
	for _, g := range fleet {
		groups[g.name] = Names(g.name, g.hosts)
		all = append(all, groups[g.name]...)
	}
	slices.Sort(all)
	var out []string
	add := func(r Run) error {
		r.Groups = groups
		id, err := Write(dir, r)
		out = append(out, id)
		return err
	}
	commit := func(day int) string { return fmt.Sprintf("%08x%032x", 0x3f2a9c1+uint32(day/3)*0x1234567, day/3) }
	for day := days; day >= 0; day-- {
		at := now.AddDate(0, 0, -day)
		last := day == 0
		runs := []Run{
			{Begun: at.Add(-7 * time.Hour), Playbook: "patch.yml", Who: "scheduler", Hosts: all, Tasks: tasks("patch.yml", rnd, func(task, host string) Outcome { return patch(task, host, day, rnd) })},
			{Begun: at.Add(-2 * time.Hour), Playbook: "postgres.yml", Who: "ben", Hosts: groups["db"], Tasks: tasks("postgres.yml", rnd, func(task, host string) Outcome { return postgres(task, host, last) })},
			{Begun: at.Add(-40 * time.Minute), Playbook: "certs.yml", Who: "scheduler", Hosts: slices.Concat(groups["web"], groups["branch"]), Tasks: tasks("certs.yml", rnd, nil)},
			{Begun: at.Add(-3 * time.Minute), Playbook: "site.yml", Who: "scheduler", Check: true, Hosts: all, Tasks: tasks("site.yml", rnd, func(task, host string) Outcome { return drift(task, host, day) })},
		}
		if day == days { // what check mode compares with
			runs = append([]Run{{Begun: at.Add(-8 * time.Hour), Playbook: "site.yml", Who: "ana", Hosts: all, Tasks: tasks("site.yml", rnd, nil)}}, runs...)
		}
		for _, r := range runs {
			r.Commit = commit(day)
			r.Facts = facts
			if r.Playbook == "patch.yml" {
				r.Packages = packages
			}
			if err := add(r); err != nil {
				return out, err
			}
		}
	}
	return out, nil
}

// tasks returns the tasks of a playbook. on decides what happens on a host.
func tasks(playbook string, rnd *rand.Rand, on func(task, host string) Outcome) []Task {
	var out []Task
	for i, name := range playbooks[playbook] {
		t := Task{Name: name, Took: time.Duration(80+rnd.IntN(900)) * time.Millisecond, Path: fmt.Sprintf("roles/%s/tasks/main.yml:%d", strings.Fields(name)[0], 4*i+2)}
		if on != nil {
			t.On = func(host string) Outcome { return on(name, host) }
		}
		out = append(out, t)
	}
	return out
}

func patch(task, host string, day int, rnd *rand.Rand) Outcome {
	switch {
	case task == "base : Hold the kernel" && host == "branch42" && day == 0:
		return Outcome{Is: record.Unreachable, Message: "No route to host"}
	case task != "base : Upgrade packages":
		return Outcome{}
	case day < 2 && (host == "db3" || host == "db4" || host == "db5"):
		return Outcome{Is: record.Failed, Message: "E: You don't have enough free space in /var/cache/apt/archives/."}
	case rnd.IntN(6) == 0:
		return Outcome{Is: record.Changed, Message: "openssl 3.0.15-1 to 3.0.16-1, libc6 and 4 more"}
	}
	return Outcome{}
}

func postgres(task, host string, last bool) Outcome {
	if last && task == "postgres : Ensure the replica is streaming" && (host == "db7" || host == "db8" || host == "db9") {
		return Outcome{Is: record.Failed, Message: "The replica is 4 hours behind its primary."}
	}
	return Outcome{}
}

func drift(task, host string, day int) Outcome {
	n := 0
	_, _ = fmt.Sscanf(host, "web%d", &n) // 0 for others
	switch {
	case day == 0 && task == "nginx : Configure worker limits" && n >= 13 && n < 20:
		return Outcome{Is: record.Changed, File: "/etc/nginx/nginx.conf", Before: "events {\n    worker_connections 4096;\n}\n", After: "events {\n    worker_connections 512;\n}\n"}
	case day < 2 && task == "users : Remove accounts that left" && (host == "jump1" || host == "jump2"):
		return Outcome{Is: record.Changed, Message: "carol would be removed"}
	case day == 0 && task == "base : Read package state" && host == "branch42":
		return Outcome{Is: record.Unreachable, Message: "No route to host"}
	}
	return Outcome{}
}

func facts(host string) map[string]string {
	version := "13.1"
	if strings.HasPrefix(host, "db") {
		version = "12.9"
	}
	return map[string]string{"distribution": "Debian", "distribution_version": version, "kernel": "6.12.43+deb13-amd64", "architecture": "x86_64", "hostname": host}
}

func packages(host string) map[string]string {
	out := map[string]string{"openssl": "3.0.16-1", "libc6": "2.41-12", "openssh-server": "10.0p1-7", "sudo": "1.9.16p2-3"}
	if strings.HasPrefix(host, "web") {
		out["nginx"] = "1.26.3-3"
	}
	if strings.HasPrefix(host, "db") {
		out["openssl"], out["postgresql"] = "3.0.15-1", "15.13-0"
	}
	return out
}
