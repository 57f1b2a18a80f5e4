package sshconfig

import (
	"context"
	"flag"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"volant/internal/fileid"
	"volant/internal/testkit/testneed"
	"volant/internal/testkit/testwait"
)

// machine describes the local machine as ssh sees it.
func machine(t *testing.T) Machine {
	t.Helper()
	u, err := user.Current()
	if err != nil {
		t.Fatal(err)
	}
	name, err := os.Hostname()
	if err != nil {
		t.Fatal(err)
	}
	uid, _ := strconv.Atoi(u.Uid)
	return Machine{Home: u.HomeDir, User: u.Username, UID: uid, Name: name, Getenv: os.LookupEnv}
}

func write(t *testing.T, file, text string) string {
	t.Helper()
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

// configs are ssh_config texts; DIR is the directory of the file.
var configs = map[string]string{
	"nothing":                    "",
	"first value counts":         "Host web\n Port 1\nHost *\n Port 2\n User x\n",
	"names by letter":            "Host Web\n Port 1\nHost web\n Port 2\n",
	"patterns":                   "Host w?b !web\n Port 1\nHost * !db*\n Port 2\nHost d*1 10.*\n Port 3\n",
	"equals and tabs":            "Host=web\n\tPort = 5\nhost\tdb1\n\tPORT\t=6\n",
	"quotes":                     "Host \"web\" db1\n User \"a b\"\n IdentityFile 'x y'\n",
	"comments":                   "Host web # db1\n User x # y\n IdentityFile key#1\n # User z\n",
	"backslash":                  "User a\\\"b\nIdentityFile a\\ b\n",
	"white space at the end":     "Include DIR/more \nHost web \n User x \t\r\n",
	"include":                    "Host web\n Include DIR/m*e DIR/none\nHost *\n Port 8\n",
	"include in no block":        "Host other\n Include DIR/more\n",
	"include opens a block":      "Include DIR/more\nPort 8\n",
	"host name":                  "Host web\n HostName %h.Example.COM\n",
	"host name of the alias":     "HostName %n-%h\n",
	"host name with a percent":   "HostName a%%b\n",
	"no jump, then jump":         "Host web\n ProxyJump none\nHost *\n ProxyJump j\n",
	"user and port tokens":       "User x\nPort 9\nUserKnownHostsFile DIR/%r-%h-%p-%n-%u-%i-%% ~/b\nIdentityAgent ~/%h\n",
	"hashes":                     "ControlPath DIR/%C-%l-%L\n",
	"environment":                "UserKnownHostsFile ${HOME}/kh\nIdentityFile ${HOME}/id\n",
	"known hosts with blanks":    "UserKnownHostsFile \"DIR/a b\" DIR/c\nGlobalKnownHostsFile none\n",
	"keys add up":                "Host web\n IdentityFile a\nHost *\n IdentityFile b\n IdentityFile a\n CertificateFile c\n CertificateFile d\n",
	"match all":                  "Match all\n Port 3\n",
	"match host list":            "Match host db*,web\n Port 3\n",
	"match host, negated":        "Match !host web\n Port 3\nMatch host *,!db1\n Port 4\n",
	"match by the real name":     "Host web\n HostName Web.example\nMatch host *.EXAMPLE\n Port 3\nMatch host web\n Port 4\n",
	"match originalhost":         "Host web\n HostName db1\nMatch originalhost web host db1\n Port 3\nMatch originalhost=WEB\n Port 4\n",
	"match user":                 "Host web\n User u\nMatch user u,v\n Port 3\nMatch user root localuser *\n Port 4\n",
	"match final":                "Host web\n HostName a.b\nMatch final host *.b\n Port 3\n User final\nMatch final all\n ForwardAgent yes\nHost *\n Port 4\n",
	"host in the final pass":     "Host web\n HostName a.b\nHost a.b\n Port 3\nMatch final all\n User final\n",
	"match canonical":            "Match canonical all\n Port 3\n",
	"canonical names":            "CanonicalizeHostname yes\nMatch canonical all\n Port 3\n",
	"match with quotes":          "Match host \"web,db1\"\n Port 3\n",
	"match with single quotes":   "Match host 'db1'\n Port 3\n",
	"match exec":                 "Match host web exec \"test %n = web\"\n Port 3\nMatch exec false\n Port 4\n",
	"match exec by host":         "Match originalhost db1 exec \"test %h:%p:%r = db1:22:%u\"\n Port 3\nMatch !exec true\n Port 4\n",
	"jump":                       "Host web\n ProxyJump u@j1:2222,j2\n",
	"jump, then command":         "ProxyJump j\nProxyCommand nc %h %p\n",
	"command, then jump":         "ProxyCommand sh -c \"nc %h %p\"\nProxyJump j\n",
	"no command, then jump":      "Host web\n ProxyCommand none\nHost *\n ProxyJump j\n",
	"no jump, then command":      "Host web\n ProxyJump none\nHost *\n ProxyCommand nc %h %p\n",
	"command with equals":        "ProxyCommand=ssh -o A=b %r@x \"y\"\n",
	"old names":                  "ChallengeResponseAuthentication no\nPubkeyAcceptedKeyTypes ssh-ed25519\n",
	"host key alias":             "HostKeyAlias Some.Name\n",
	"agent":                      "IdentityAgent none\nForwardAgent no\n",
	"numbers":                    "ConnectTimeout 7\nConnectionAttempts 2\nServerAliveInterval 5\n",
	"checking":                   "StrictHostKeyChecking accept-new\nHashKnownHosts yes\nNoHostAuthenticationForLocalhost yes\n",
	"unclosed quote":             "User \"x\n",
	"missing value":              "Port\n",
	"missing criteria":           "Match\n Port 3\n",
	"unknown condition":          "Match nothing x\n Port 3\n",
	"jump tokens":                "ProxyJump u@jump-%n:2222\n",
	"other homes":                "IdentityFile ~root/id\nUserKnownHostsFile ~root/kh\n",
	"variable that is not set":   "UserKnownHostsFile ${VOLANT_NOT_SET}/kh\n",
	"unknown token":              "UserKnownHostsFile DIR/%Z\n",
	"ignored keyword":            "IgnoreUnknown UseKeychain,NoSuch*\nUseKeychain yes\nNoSuchThing x\nPort 3\n",
	"bad port":                   "Port 70000\n",
	"family":                     "AddressFamily inet\nBindAddress 127.0.0.1\n",
	"times":                      "Host web\n ConnectTimeout 1m30\nHost db1\n ConnectTimeout 2H\nHost *\n ConnectTimeout 5\n",
	"bad time":                   "ConnectTimeout 5x\n",
	"switches":                   "BatchMode YES\nIdentitiesOnly true\nPasswordAuthentication False\n",
	"include itself":             "Include DIR/config\n",
	"include below a match":      "Match host db1\n Include DIR/more\nMatch host web\n Include DIR/block\nHost *\n Port 6\n",
	"included twice":             "Include DIR/more DIR/more\nInclude DIR/block\nUser u\n",
	"include in quotes":          "Include \"DIR/more\" \nUser u\n",
	"line without end":           "Host web\n Port 3",
	"not this one":               "Host !web\n Port 3\nHost !web *\n Port 4\n",
	"commas between hosts":       "Host web,db1\n Port 3\n",
	"match user after jump":      "User u\nMatch user u host \"web\"\n ProxyJump none\nMatch !user u\n Port 3\nHost *\n ProxyJump j\n",
	"match exec, quoted":         "Match exec \"test \\\"%n\\\" = web\"\n Port 3\n",
	"a block below another file": "Host web\n Include DIR/block\n User after\nHost *\n User last\n",
}

// compared are the keywords on which the built-in parser must agree with ssh.
var compared = []string{
	"host", "hostname", "user", "port", "identityfile", "certificatefile", "proxyjump", "proxycommand", "userknownhostsfile",
	"globalknownhostsfile", "controlpath", "identityagent", "forwardagent", "connecttimeout", "connectionattempts", "hostkeyalias",
	"kbdinteractiveauthentication", "pubkeyacceptedalgorithms", "stricthostkeychecking", "hashknownhosts", "nohostauthenticationforlocalhost",
}

var record = flag.Bool("record", false, "check Read against the installed ssh and rewrite "+answersFile)

// answersFile holds readings that OpenSSH 10.5 confirmed. TestRead does not ask the installed
// ssh, because releases and even patch levels disagree: before 10.3 and its backports,
// "ProxyJump none" also disabled a later ProxyCommand.
const answersFile = "testdata/answers.txt"

var readHosts = []string{"web", "Web", "db1", "10.0.0.1", "me@web"}

// writeConfig writes one of configs, and the files that it may include, to a new directory.
func writeConfig(t *testing.T, text string) (file string) {
	t.Helper()
	dir := t.TempDir()
	write(t, filepath.Join(dir, "more"), "Host db*\n Port 7\n User more\n")
	write(t, filepath.Join(dir, "block"), "User block\nHost none\n")
	return write(t, filepath.Join(dir, "config"), strings.ReplaceAll(text, "DIR", dir))
}

func question(m Machine, host, file string) Question {
	run := func(command string) bool { return exec.Command("sh", "-c", command).Run() == nil }
	return Question{Machine: m, Host: host, Args: []string{"-F", file}, Exec: run}
}

// TestRead expects Read to give the recorded answer for each text and host.
func TestRead(t *testing.T) {
	m := Machine{Home: "/home/ann", User: "ann", UID: 1000, Name: "control.example"}
	m.Getenv = func(name string) (string, bool) { return m.Home, name == "HOME" }
	var got strings.Builder
	for _, name := range slices.Sorted(maps.Keys(configs)) {
		file := writeConfig(t, configs[name])
		fmt.Fprintln(&got, name)
		for _, host := range readHosts {
			fmt.Fprintf(&got, "  %s:%s\n", host, strings.ReplaceAll(describe(question(m, host, file)), filepath.Dir(file), "DIR"))
			if *record {
				compareWithSSH(t, name, question(machine(t), host, file))
			}
		}
	}
	if *record && !t.Failed() {
		write(t, answersFile, got.String())
	}
	want, err := os.ReadFile(answersFile)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(string(want), got.String()); diff != "" {
		t.Errorf("expected the answers in %s (-want +got):\n%s", answersFile, diff)
	}
}

// describe returns what Read answers, on one line.
func describe(q Question) string {
	a, err := new(Files).Read(q)
	if err != nil {
		return " error"
	}
	var line strings.Builder
	for _, k := range compared {
		if v := a.Values[k]; v != nil {
			fmt.Fprintf(&line, " %s=%s", k, strings.Join(v, "|"))
		}
	}
	for _, file := range slices.Sorted(maps.Keys(a.read)) {
		fmt.Fprintf(&line, " <%s", filepath.Base(file))
	}
	return line.String()
}

// compareWithSSH expects Read to answer as ssh -G does.
func compareWithSSH(t *testing.T, name string, q Question) {
	t.Helper()
	right, refused := ask(t.Context(), "ssh", q)
	got, err := new(Files).Read(q)
	if (err == nil) != (refused == nil) {
		t.Errorf("%s, %s: error %v, expected that of ssh: %v", name, q.Host, err, refused)
	}
	if err != nil || refused != nil {
		return
	}
	for _, k := range compared {
		if got.Values[k] == nil && !slices.Contains([]string{"host", "proxyjump", "proxycommand"}, k) {
			continue // ssh prints its default
		}
		if v, want := strings.Join(got.Values[k], " "), strings.Join(right.Values[k], " "); v != want {
			t.Errorf("%s, %s: %s is %q, expected %q", name, q.Host, k, v, want)
		}
	}
	if !got.guessed && !complete(got, right) {
		t.Errorf("%s, %s: read %v, expected %v", name, q.Host, got.read, right.read)
	}
}

// TestAnswerFollowsProgram expects ssh's answer for every host where ssh and Read disagree.
func TestAnswerFollowsProgram(t *testing.T) {
	testneed.Programs(t, "ssh")
	program := write(t, filepath.Join(t.TempDir(), "ssh"), "#!/bin/sh\nssh \"$@\" | grep -v '^proxycommand '\n")
	if err := os.Chmod(program, 0o700); err != nil { //nolint:gosec // a program
		t.Fatal(err)
	}
	for _, command := range []string{"nc %h %p", "nc gateway 22"} {
		file, s := writeConfig(t, "ProxyJump none\nProxyCommand "+command+"\n"), new(Source)
		for _, host := range []string{"web1", "web2"} {
			a, err := s.Answer(t.Context(), program, question(machine(t), host, file))
			if err != nil || a.First("proxycommand") != "" || a.First("hostname") != host {
				t.Errorf("%s with %q: got %v, %v; expected no ProxyCommand", host, command, a, err)
			}
		}
	}
}

// counting returns an ssh program that counts its invocations.
func counting(t *testing.T) (program string, asked func() int) {
	t.Helper()
	dir := t.TempDir()
	program = filepath.Join(dir, "ssh")
	write(t, program, "#!/bin/sh\necho x >> "+dir+"/asked\nexec ssh \"$@\"\n")
	if err := os.Chmod(program, 0o700); err != nil { //nolint:gosec // a program
		t.Fatal(err)
	}
	return program, func() int {
		b, err := os.ReadFile(filepath.Join(dir, "asked"))
		if err != nil {
			return 0
		}
		return strings.Count(string(b), "x")
	}
}

// TestAnswer: for every text and host the answer is that of ssh, even if it was derived from the
// answer for another host.
func TestAnswer(t *testing.T) {
	testneed.Programs(t, "ssh")
	m := machine(t)
	for name, text := range configs {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			file := writeConfig(t, text)
			s := new(Source)
			for i, host := range []string{"web", "db1", "10.0.0.1", "db2", "Web", "10.0.0.2", "web"} {
				q := Question{Machine: m, Host: host, Args: []string{"-F", file, "-o", fmt.Sprintf("IdentityFile=key%d", i)}}
				if i > 3 {
					q.Args = append(q.Args, "-o", fmt.Sprintf("Port=%d", 2000+i))
				}
				right, refused := ask(t.Context(), "ssh", q)
				got, err := s.Answer(t.Context(), "ssh", q)
				if err != nil || refused != nil {
					if (err == nil) != (refused == nil) {
						t.Errorf("%s: %v; ssh: %v", host, err, refused)
					}
					continue
				}
				for k, want := range right.Values {
					if v := got.Values[k]; strings.Join(v, " ") != strings.Join(want, " ") {
						t.Errorf("%s: %s is %q, ssh says %q", host, k, v, want)
					}
				}
				if files := got.Values["userknownhostsfile"]; !strings.Contains(text, "KnownHostsFile") && len(files) != 2 {
					t.Errorf("%s: the two usual known_hosts files are %q", host, files)
				}
			}
		})
	}
}

// TestAskedOnce: one question serves all hosts that the same blocks match, until
// a file changes; a command of a Match exec is run for each.
func TestAskedOnce(t *testing.T) {
	testneed.Programs(t, "ssh")
	m := machine(t)
	program, asked := counting(t)
	file := filepath.Join(t.TempDir(), "config")
	s := new(Source)
	all := func(user string) {
		t.Helper()
		testwait.Until(t, "the file to settle", fileid.Stat(file).Settled)
		for i := range 20 {
			host := fmt.Sprintf("web%d", i)
			a, err := s.Answer(context.Background(), program, Question{Machine: m, Host: host, Args: []string{"-F", file, "-o", fmt.Sprintf("Port=%d", 1000+i)}})
			if err != nil || a.First("hostname") != host+".example" || a.First("port") != strconv.Itoa(1000+i) || a.First("user") != user {
				t.Fatalf("%v, %v", a, err)
			}
		}
	}
	write(t, file, "Host web*\n HostName %h.example\n User one\nHost web7\n Compression yes\n")
	all("one")
	if n := asked(); n != 2 {
		t.Errorf("asked %d times for two kinds of host", n)
	}
	write(t, file, "Host web*\n HostName %h.example\n User other\n")
	all("other")
	if n := asked(); n != 3 {
		t.Errorf("asked %d times, one of them after a change", n)
	}
	write(t, file, "Host web*\n HostName %h.example\nMatch exec true\n User third\n")
	all("third")
	if n := asked(); n != 23 {
		t.Errorf("asked %d times, with a Match exec", n)
	}
}
