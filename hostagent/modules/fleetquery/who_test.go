package fleetquery

import (
	"testing"
	"time"
)

func TestFindCommandPicksTheLikelyCause(t *testing.T) {
	at := time.Date(2026, 3, 1, 14, 2, 10, 0, time.UTC)
	sudo := func(before time.Duration, who, line string) loggedCommand {
		r, ok := parseLogMessage(who+" : TTY=pts/0 ; PWD=/etc/ssh ; USER=root ; COMMAND="+line, at.Add(-before))
		if !ok {
			t.Fatalf("%s is no command", line)
		}
		return r
	}
	login, ok := parseLogMessage("Accepted publickey for root from 10.0.0.5 port 5000 ssh2: ED25519 SHA256:x", at.Add(-time.Hour))
	if !ok {
		t.Fatal("a login is not read")
	}
	if _, ok := parseLogMessage("deploy : PWD=/ ; USER=root ; COMMAND=/bin/sh -c echo BECOME-SUCCESS-x ; /usr/bin/python3", at); ok {
		t.Error("what Ansible runs counts for somebody's command")
	}
	if _, ok := parseLogMessage("eve : user NOT in sudoers ; PWD=/ ; USER=root ; COMMAND=/usr/bin/vim /etc/motd", at); ok {
		t.Error("expected a command that sudo refused not to count")
	}
	for _, c := range []struct {
		name  string
		list  []loggedCommand
		what  string
		want  string
		guess bool
	}{
		{"it names the file", []loggedCommand{sudo(time.Hour, "ana", "/usr/bin/vim /etc/ssh/sshd_config"), sudo(time.Minute, "ben", "/usr/bin/apt update")}, "/etc/ssh/sshd_config", "ana sudo vim /etc/ssh/sshd_config", false},
		{"in its directory", []loggedCommand{sudo(time.Minute, "ana", "/usr/bin/vim sshd_config")}, "/etc/ssh/sshd_config", "ana sudo vim sshd_config", false},
		{"a unit", []loggedCommand{sudo(time.Second, "ana", "/usr/bin/systemctl stop nginx"), sudo(0, "ben", "/usr/bin/systemctl -l status nginx")}, "nginx.service", "ana sudo systemctl stop nginx", false},
		{"a reader", []loggedCommand{sudo(time.Second, "ana", "/usr/bin/sed -i s/a/b/ /etc/motd"), sudo(0, "ben", "/usr/bin/cat /etc/motd")}, "/etc/motd", "ana sudo sed -i s/a/b/ /etc/motd", false},
		{"an earlier edit", []loggedCommand{sudo(time.Hour, "ana", "/usr/bin/sed -i s/a/b/ /etc/motd")}, "/etc/motd", "", false},
		{"a slow edit", []loggedCommand{sudo(time.Minute, "ana", "/usr/bin/tee /etc/motd"), sudo(0, "ben", "/usr/bin/sync")}, "/etc/motd", "ana sudo tee /etc/motd", true},
		{"at that time", []loggedCommand{login, sudo(time.Minute, "ben", "/usr/bin/make")}, "/etc/motd", "ben sudo make", true},
		{"another file", []loggedCommand{sudo(0, "ben", "/usr/bin/sed -i s/a/b/ /srv/shop/x")}, "/etc/motd", "", false},
		{"the same name in another directory", []loggedCommand{sudo(0, "ben", "/usr/bin/vim motd /srv/shop/motd")}, "/etc/motd", "", false},
		{"its parent", []loggedCommand{sudo(0, "ben", "/usr/bin/chmod -R o-r /etc/")}, "/etc/motd", "ben sudo chmod -R o-r /etc/", true},
		{"a shell of root", []loggedCommand{sudo(2*time.Hour, "ben", "/usr/bin/bash"), sudo(3*time.Hour, "ana", "/usr/bin/ls")}, "/etc/motd", "ben sudo bash", true},
		{"logged in", []loggedCommand{login}, "/etc/motd", "root ssh from 10.0.0.5", true},
		{"nobody", nil, "/etc/motd", "", false},
	} {
		item := changedItem{kind: "file", name: c.what}
		if c.what[0] != '/' {
			item.kind = "unit"
		}
		got := findCommand(c.list, item, at, instant)
		if got == nil {
			got = &change{}
		}
		text := got.who
		if got.command != "" {
			text += " " + got.command
		}
		if text != c.want || got.guess != c.guess {
			t.Errorf("%s: %q, a guess: %v", c.name, text, got.guess)
		}
	}
}

func TestAuditLogNamesTheWriter(t *testing.T) {
	log := []byte(`type=SYSCALL msg=audit(1772373730.250:77): arch=c000003e syscall=257 success=yes exit=3 ppid=1 pid=2 auid=0 uid=0 comm="vim" exe="/usr/bin/vim.basic" key="etc"
type=PATH msg=audit(1772373730.250:77): item=1 name="/etc/motd" inode=5 nametype=NORMAL
type=PROCTITLE msg=audit(1772373730.250:77): proctitle=76696D002F6574632F6D6F7464
type=SYSCALL msg=audit(1772373731.250:78): auid=0 uid=0 exe="/usr/bin/ls"
type=PROCTITLE msg=audit(1772373730.250:771): proctitle=6C73
`)
	got := findAuditEvent(log, "/etc/motd")
	if got == nil || got.who != "root" || got.command != "vim /etc/motd" || got.at.Unix() != 1772373730 || got.guess {
		t.Errorf("%+v", got)
	}
	if got := findAuditEvent(log, "/etc/issue"); got != nil {
		t.Errorf("of another file: %+v", got)
	}
}

func TestAptHistoryNamesTheRequester(t *testing.T) {
	log := []byte(`
Start-Date: 2026-03-01  14:00:00
Commandline: apt remove nginx
Requested-By: ana (1000)
Remove: nginx:amd64 (1.26.3-3), nginx-common:amd64 (1.26.3-3)
End-Date: 2026-03-01  14:00:05
`)
	got := aptHistory(log, "package", "nginx", time.Time{}, time.UTC)
	if got == nil || got.who != "ana" || got.command != "apt remove nginx" || got.guess {
		t.Errorf("a package: %+v", got)
	}
	if got := aptHistory(log, "package", "common", time.Time{}, time.UTC); got != nil {
		t.Errorf("another package: %+v", got)
	}
	got = aptHistory(log, "file", "/etc/nginx/nginx.conf", time.Date(2026, 3, 1, 14, 0, 3, 0, time.UTC), time.UTC)
	if got == nil || !got.guess {
		t.Errorf("a file: %+v", got)
	}
}

func TestAptHistoryBlamesNeitherPlaybooksNorEarlierTransactions(t *testing.T) {
	log := []byte(`
Start-Date: 2026-03-01  13:00:00
Commandline: apt install tree
Requested-By: ana (1000)
Install: tree:amd64 (2.2.1-1)
End-Date: 2026-03-01  13:00:05

Start-Date: 2026-03-01  14:00:00
Commandline: /usr/bin/apt-get -y -o Dpkg::Options::=--force-confdef -o Dpkg::Options::=--force-confold install nginx=1.26.3-3
Requested-By: deploy (1001)
Install: nginx:amd64 (1.26.3-3)
End-Date: 2026-03-01  14:00:05

Start-Date: 2026-03-01  16:00:00
Commandline: apt remove jq
Requested-By: ben (1002)
Remove: jq:amd64 (1.7.1-6)
`)
	dpkg := []byte(`2026-03-01 13:00:01 install tree:amd64 <none> 2.2.1-1
2026-03-01 15:00:00 remove tree:amd64 2.2.1-1 <none>
2026-03-01 16:00:02 remove jq:amd64 1.7.1-6 <none>
2026-03-01 17:00:00 trigproc jq:amd64 1.7.1-6 <none>
`)
	for name, want := range map[string]string{"tree": "", "nginx": "", "jq": "ben"} {
		got := ""
		if found := aptHistory(log, "package", name, dpkgChange(dpkg, name, time.UTC), time.UTC); found != nil {
			got = found.who
		}
		if got != want {
			t.Errorf("%s: expected the user %q, got %q", name, want, got)
		}
	}
}

func TestAFreshEditOutranksAptAtTheSameTime(t *testing.T) {
	at := time.Now()
	apt, sed, vim := &change{who: "ana", guess: true}, &change{who: "ben", at: at}, &change{who: "cy", at: at.Add(-time.Hour)}
	if likelier(apt, sed, at) != sed || likelier(apt, vim, at) != apt || likelier(nil, vim, at) != vim {
		t.Error("expected a fresh edit before apt, and apt before an editor that started earlier")
	}
}
