package record

import (
	"encoding/base64"
	"errors"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"volant/controller/project/usererr"
	"volant/controller/report/events"
	"volant/internal/masking"
	"volant/internal/py/value"
)

// TestArgumentsKeepOnlyVariableNames: a recorded command line keeps only the names of variables, in every form.
func TestArgumentsKeepOnlyVariableNames(t *testing.T) {
	for _, c := range []struct{ given, want []string }{
		{[]string{"site.yml", "-e", "a=hunter2 b='x y=hunter2'"}, []string{"site.yml", "-e", "a=******** b=********"}},
		{[]string{"-be", "a=hunter2", "-i", "a=b"}, []string{"-be", "a=********", "-i", "a=b"}},
		{[]string{"-vea=hunter2", "-ie", "x"}, []string{"-vea=********", "-ie", "x"}},
		{[]string{"--extra-var", "a=hunter2", "--ext=a=hunter2"}, []string{"--extra-var", "a=********", "--ext=a=********"}},
		{[]string{"-e", "a=correct horse hunter2"}, []string{"-e", "a=********"}},
		{[]string{"-e", `a="x \"hunter2" b=1`}, []string{"-e", "a=******** b=********"}},
		{[]string{"-e", "a: hunter2\nb: \"x=y hunter2\""}, []string{"-e", "********"}},
		{[]string{"-e", ` {"a": "x=hunter2"`}, []string{"-e", "********"}},
		{[]string{"-e", "@vars.yml", "-e=a=hunter2"}, []string{"-e", "@vars.yml", "-ea=********"}},
		{[]string{"-a", `{"password": "hunter2"}`}, []string{"-a", `{"password": "********"}`}},
		{[]string{"-a", `x --password 'a;hunter2' token=$hunter2`}, []string{"-a", `x --password '********' token=********`}},
		{[]string{"-a", "name=joe password=x,hunter2"}, []string{"-a", "name=joe password=********"}},
		{[]string{"--limit", "web", "--check", "-e"}, []string{"--limit", "web", "--check", "-e"}},
	} {
		if got := Arguments(c.given); strings.Join(got, "|") != strings.Join(c.want, "|") {
			t.Errorf("%q is kept as %q, want %q", c.given, got, c.want)
		}
	}
}

// TestWrappedBase64IsHidden: programs divide base64 into lines, anywhere in a secret.
func TestWrappedBase64IsHidden(t *testing.T) {
	s := &Secrets{masking.New()}
	key := "-----BEGIN KEY-----\n" + strings.Repeat("MIIEpAIBAAKCAQEAfirstlineofthekeythatislong0123456789\nsecondlineofthekeythatislong0123456789abcdefghijklmnop\n", 3) + "-----END KEY-----"
	s.Add(key, "correct-horse")
	for before := range 80 {
		for _, secret := range []string{key, "correct-horse"} {
			encoded := base64.StdEncoding.EncodeToString([]byte(strings.Repeat("x", before) + secret + strings.Repeat("y", 90)))
			var lines []any
			for len(encoded) > 76 {
				lines, encoded = append(lines, encoded[:76]), encoded[76:]
			}
			lines = append(lines, encoded)
			var text []string
			for _, l := range lines {
				text = append(text, l.(string))
			}
			for _, indent := range []string{"\n", "\r\n", "\n    "} {
				if got := s.Hide("data: " + strings.Join(text, indent) + "\nend"); !strings.Contains(got, Hidden) || !strings.HasPrefix(got, "data: ") || !strings.HasSuffix(got, "\nend") {
					t.Fatalf("%d bytes and a secret are shown as %q", before, got)
				}
			}
			if got := string(s.body(value.DictOf("stdout_lines", value.ListOf(lines...)))); !strings.Contains(got, Hidden) {
				t.Fatalf("%d bytes and a secret are shown as %s", before, got)
			}
		}
	}
	plain := strings.Repeat(strings.Repeat("abcd", 19)+"\n", 3)
	if got := s.Hide(plain); got != plain {
		t.Errorf("base64 without a secret is shown as %q", got)
	}
}

// TestSecretsByPlace: the name or the position of a text makes it a secret.
func TestSecretsByPlace(t *testing.T) {
	s := &Secrets{masking.New()}
	for text, want := range map[string]string{
		"http://joe:p@ss@example.com/":                     "http://joe:********@example.com/",
		"git+https://ghp_0123456789abcdef@github.com/x":    "git+https://********@github.com/x",
		"ssh://git@github.com/x, http://joe@example.com/":  "ssh://git@github.com/x, http://joe@example.com/",
		"https://example.com/?a=1&access_token=hunter2&b=": "https://example.com/?a=1&access_token=********&b=",
		"http://localhost:80/x?n=1":                        "http://localhost:80/x?n=1",
	} {
		if got := s.Hide(text); got != want {
			t.Errorf("%q is shown as %q, want %q", text, got, want)
		}
	}
	for name, want := range map[string]bool{
		"PGPASSWORD": true, "MYSQL_PWD": true, "PWD": false, "adminPassword": true, "api_keys": true, "AWS_SECRET_ACCESS_KEY": true, "key": false,
		"authorized_keys": false, "ansible_ssh_pass": true, "bypass": false, "passwords": true, "update_password": false, "token": true, "mode": false,
	} {
		if SecretName(name) != want {
			t.Errorf("%s is a secret: %v", name, !want)
		}
	}
	got := string(s.body(value.DictOf("password", "abc", "pin_token", int64(123456), "pass", int64(3), "credentials", value.DictOf("user", "joe"), "token", "",
		"login_password", "VALUE_SPECIFIED_IN_NO_LOG_PARAMETER")))
	if want := `{"password":"********","pin_token":"********","pass":3,"credentials":{"user":"********"},"token":"","login_password":"VALUE_SPECIFIED_IN_NO_LOG_PARAMETER"}`; got != want {
		t.Errorf("%s, want %s", got, want)
	}
	if got := s.args("name=joe, password=correct horse, state=present, token=x"); got != "name=joe, password=********, state=present, token=********" {
		t.Errorf("arguments are shown as %q", got)
	}
	s.Add("correct-horse-battery")
	if got := s.kept(strings.Repeat("x", maxText-9) + "correct-horse-battery" + strings.Repeat("y", 1<<20)); strings.Contains(got, "corr") || len(got) > maxText+100 {
		t.Errorf("at the end of %d bytes: %q", len(got), got[len(got)-60:])
	}
}

// TestNoLogHidesErrorsAndWarnings: the errors and warnings of a task with no_log are not recorded, since they may quote its
// arguments.
func TestNoLogHidesErrorsAndWarnings(t *testing.T) {
	dir := Dir(t.TempDir())
	r := New(Run{ID: "20260102-030405-abcd", Begun: time.Now()}, &Secrets{})
	if err := r.Open(string(dir)); err != nil {
		t.Fatal(err)
	}
	r.KeepAll = true
	bus := events.NewBus(r)
	bus.Event(events.PlayStart{Play: &events.Play{Hosts: []string{"web"}}})
	for i, task := range []*events.Task{{NoLog: true}, {}} {
		task.ID = uint64(i)
		v := value.DictOf("msg", "hunter2")
		if !task.NoLog { // known of the result alone
			v.Set("_ansible_no_log", true)
		}
		bus.Event(events.TaskStart{Task: task})
		bus.Event(events.Result{Host: "web", Task: task, Outcome: &events.Outcome{
			Status: events.Failed, Value: v, Err: &usererr.Error{Msg: "bad hunter2", Excerpt: "hunter2", Cause: errors.New("hunter2")},
			Warnings: []events.Warning{{Msg: "hunter2"}}, Deprecations: []events.Deprecation{{Msg: "hunter2"}},
		}})
	}
	if err := r.Close(2, nil, nil, ""); err != nil {
		t.Fatal(err)
	}
	read, err := Open(dir.Path(r.ID()))
	if err != nil {
		t.Fatal(err)
	}
	defer read.Close() //nolint:errcheck // only read
	results := 0
	for {
		raw, err := read.Raw()
		if err != nil {
			t.Fatal(err)
		}
		if raw == nil {
			break
		}
		if strings.Contains(string(raw), "hunter2") {
			t.Errorf("kept: %s", raw)
		}
		if l, _ := Parse(raw); l != nil && l.kind() == "result" {
			results++
			if warnings := l.(*Result).Warnings; len(warnings) > 0 {
				t.Errorf("expected no warning without its text, got %s", raw)
			}
		}
	}
	if results != 2 {
		t.Errorf("%d results", results)
	}
}

// TestImportRejectsNonRegularFiles: anything but a regular file is rejected without blocking.
func TestImportRejectsNonRegularFiles(t *testing.T) {
	pipe := filepath.Join(t.TempDir(), "pipe")
	if err := unix.Mkfifo(pipe, 0o600); err != nil {
		t.Fatal(err)
	}
	for _, path := range []string{pipe, t.TempDir()} {
		if _, _, err := Dir(t.TempDir()).Import(path, nil); err == nil || !strings.Contains(err.Error(), "not a regular file") {
			t.Errorf("%s: %v", path, err)
		}
	}
}

// TestCellHasNoControlCharacters: a name from elsewhere can neither move the cursor nor forge a row.
func TestCellHasNoControlCharacters(t *testing.T) {
	if got := Cell("a\x1b]0;x\x07\nb\tc\u202e"); got != "a?]0;x? b c?" {
		t.Errorf("%q", got)
	}
}

func TestOutputIsMaskedByPosition(t *testing.T) {
	const tail = "abcdefghijklmnopqrstuv"
	for text, want := range map[string]string{
		"web:$apr1$salt$" + tail:         "web:********",
		"ann:$6$salt$" + tail + ":19000": "ann:********:19000",
		"$2b$12$" + tail:                 "********",
		"password = abc":                 "password = ********",
		"PasswordAuthentication no":      "PasswordAuthentication no",
		"token_path: /etc/x":             "token_path: /etc/x",
	} {
		results := func(text string) *value.Dict {
			return value.DictOf("stdout", text, "stderr_lines", value.Strings(text))
		}
		printed := func(text string) *value.Dict { return value.DictOf("msg", text, "_ansible_verbose_always", true) }
		for _, result := range []func(string) *value.Dict{results, printed} {
			if got := decode((&Secrets{}).body(result(text))); !value.Equal(got, result(want)) {
				t.Errorf("expected %q in place of %q, got %s", want, text, value.Repr(got))
			}
		}
	}
}
