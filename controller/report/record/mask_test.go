package record

import (
	"slices"
	"strings"
	"testing"

	"volant/internal/masking"
)

// TestMaskHidesSecretsButNotCode expects secret values alone to be masked, and code to stay visible.
func TestMaskHidesSecretsButNotCode(t *testing.T) {
	const same = ""
	for _, c := range []struct {
		module, args, want string // * stands for Hidden
		ambiguous          bool
	}{
		{"shell", `{"cmd": "touch x"}`, same, false},
		{"shell", `PASSWORD="$(touch x)" uptime`, same, false},
		{"shell", "PASSWORD=`touch x` uptime", same, false},
		{"shell", `echo "password=" ; touch x ; echo "`, same, false},
		{"shell", `SSH_ASKPASS=/tmp/x ssh web`, same, false},
		{"shell", `psql --password -c x; a --no-password b --password-file /c`, same, false},
		{"shell", `echo password={{ lookup('pipe', 'id') }}`, same, true},
		{"shell", `curl http://localhost:80/a@b`, same, false},
		{"user", `name=joe update_password=always password="{{ lookup('pipe', 'id') }}"`, same, false},

		{"shell", `echo password=hunter2 | wc -c`, `echo password=* | wc -c`, false},
		{"shell", `PASSWORD=hunter2;touch x`, `PASSWORD=*;touch x`, false},
		{"shell", "PASSWORD=hunter2\ntouch x", "PASSWORD=*\ntouch x", false},
		{"shell", `A=1 PGPASSWORD='hunter2 $x;' psql`, `A=1 PGPASSWORD='*' psql`, false},
		{"shell", `sh -c 'SSHPASS=hunter2 x'`, `sh -c 'SSHPASS=* x'`, false},
		{"command", `x --user joe --password hunter2 --token=hunter2 -v`, `x --user joe --password * --token=* -v`, false},
		{"command", `curl "https://ana:hunter2@example.com/?a=1&token=hunter2&b=2"`, `curl "https://ana:*@example.com/?a=1&token=*&b=2"`, false},
		{"command", `git clone https://hunter2hunter2hunter2@example.com/x`, `git clone https://*@example.com/x`, false},
		{"shell", `curl -d password=hunter2 -u ana:hunter2 -H 'Authorization: Bearer hunter2' -H "X-Api-Key: hunter2"`, `curl -d password=* -u ana:* -H 'Authorization: Bearer *' -H "X-Api-Key: *"`, false},
		{"shell", `curl -d '{"password": "hunter2"}' -d "{\"token\":\"hunter2\"}"`, `curl -d '{"password": "*"}' -d "{\"token\":\"*\"}"`, false},
		{"shell", `mysql -u root -phunter2 db; sshpass -p hunter2 scp -p a b; mkdir -p c`, `mysql -u root -p* db; sshpass -p * scp -p a b; mkdir -p c`, false},
		{"shell", `mount -o password=hunter2,suid=1 a b`, `mount -o password=*,suid=1 a b`, false},
		{"user", `name=joe  password='$6$hunter2 $(x)' shell=/bin/sh`, `name=joe  password='*' shell=/bin/sh`, false},
		{"git", `repo=https://ana:hunter2@example.com/x dest=/x`, `repo=https://ana:*@example.com/x dest=/x`, false},
		{"cron", `name=a job="TOKEN=hunter2; touch x"`, `name=a job="TOKEN=*; touch x"`, false},
		{"user", `{"name": "joe", "pass\u0077ord": "hunter2\"; x", "uid": 5}`, `{"name": "joe", "pass\u0077ord": "*", "uid": 5}`, false},
		{"shell", `{"cmd": "TOKEN=hunter2\ntouch x"}`, `{"cmd": "TOKEN=*\ntouch x"}`, false},
		{"command", `{"argv": ["x", "--password", "hunter2 ;", "y"]}`, `{"argv": ["x", "--password", "*", "y"]}`, true},
		{"command", `{"argv": ["x", "--password", "hunter2"], "a": {"token": "hunter2"}}`, `{"argv": ["x", "--password", "*"], "a": {"token": "*"}}`, false},
		{"command", `{"argv": ["sh", "-c", "$1", "--password", "hunter2; touch x"]}`, `{"argv": ["sh", "-c", "$1", "--password", "*; touch x"]}`, true},
		{"command", `{"argv": ["env", "-u", {"token": ""}, "reboot"]}`, same, false},
		{"shell", `{"cmd": {"token": "hunter2'$(touch x)"}}`, `{"cmd": {"token": "*'$(touch x)"}}`, true},
		{"cron", `{"name": "\\", "job": " token=hunter2;reboot ", "a": "\\"}` + "\n", `{"name": "\\", "job": " token=*;reboot ", "a": "\\"}` + "\n", false},

		{"shell", `PASSWORD=reboot; $PASSWORD`, same, true},
		{"shell", `PASSWORD='touch x'; eval "$PASSWORD"`, same, true},
		{"shell", `TOKEN=/tmp/x; sh $TOKEN`, same, true},
		{"shell", `PASSWORD="hunter2$(touch x)" uptime`, `PASSWORD="*$(touch x)" uptime`, true},
		{"shell", `PASSWORD=hunter2<(touch x) uptime`, `PASSWORD=*<(touch x) uptime`, false},
		{"shell", `sh -c PASSWORD='hunter2; touch x'`, `sh -c PASSWORD='*; touch x'`, true},
		{"command", `sh -c "PASSWORD=hunter2;touch x"`, `sh -c "PASSWORD=*;touch x"`, false},
		{"shell", `echo \"password=';touch x;'`, same, true},
		{"shell", "# '\necho 'password='hunter2;touch x;''", "# '\necho 'password='*;touch x;''", true},
		{"shell", ` {"password": "$(touch x)"}`, same, false},
		{"cron", `name=a job="TOKEN=hunter2\x3btouch x"`, `name=a job="TOKEN=*\x3btouch x"`, true},
		{"shell", `x --password 'hunter2 &b'`, `x --password '*'`, true},
		{"command", `x --password=hunter2;b`, `x --password=*`, true},
		{"shell", `TOKEN=hunter2; echo $TOKEN`, `TOKEN=*; echo $TOKEN`, true},
		{"shell", `env -u --password hunter2`, `env -u --password *`, true},
		{"shell", `echo token=hunter2 | cut -d= -f2 | sh`, `echo token=* | cut -d= -f2 | sh`, true},
		{"shell", `sed 's/password=.*/hunter2/e' f`, `sed 's/password=*' f`, true},
		{"command", `curl https://ana:a/hunter2+b=@example.com/`, `curl https://ana:*@example.com/`, true},
	} {
		want := strings.ReplaceAll(c.want, "*", Hidden)
		if c.want == same {
			want = c.args
		}
		m := MaskArguments(c.module, c.args)
		if m.Text != want || m.Ambiguous != c.ambiguous {
			t.Errorf("%s %s\n got %s (ambiguous: %v)\nwant %s (ambiguous: %v)", c.module, c.args, m.Text, m.Ambiguous, want, c.ambiguous)
		}
		if want != c.args && !slices.ContainsFunc(m.Secrets, func(s string) bool { return strings.Contains(s, "hunter2") }) {
			t.Errorf("%s: want the value among the secrets, got %q", c.args, m.Secrets)
		}
	}
}

// TestShortSecretsAreHiddenOnlyAsWords expects the short secret of an ad hoc command to be hidden only as a word.
func TestShortSecretsAreHiddenOnlyAsWords(t *testing.T) {
	s := &Secrets{masking.New()}
	s.AddShort("ab12", "x")
	if got, want := s.Hide("password=ab12 cab12 ab123 x ab12"), "password=******** cab12 ab123 x ********"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
