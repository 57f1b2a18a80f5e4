package access

import (
	"os"
	"strings"
	"testing"
	"time"

	"volant/internal/testkit/testneed"
)

// TestExpiryIsNoticedWithoutReadingShadow lets a date pass while no file changes.
func TestExpiryIsNoticedWithoutReadingShadow(t *testing.T) {
	testneed.Programs(t, "chage")
	if os.Getuid() != 0 {
		t.Skip("chage --root needs root")
	}
	mine, key := newKey(t)
	midnight := time.Unix(20100*86400, 0)
	for name, c := range map[string]struct{ entry, want string }{
		"no date":              {"deploy:x:20000:0:99999:7:::", ""},
		"a later date":         {"deploy:x:20000:0:200:7::20101:", ""},
		"the account expires":  {"deploy:x:20000:0:99999:7::20100:", "rules"},
		"the password expires": {"deploy:x:20000:0:100:7:::", "rules"},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRedHatTree(t, mine)
			r.write("/etc/shadow", c.entry+"\n")
			r.deny("/etc/shadow")
			at := midnight.Add(-10 * time.Minute)
			login := r.hostAt(at).Login(key)

			before := midnight.Add(-time.Second)
			if why := r.hostAt(before).Ended(&login, at, time.Time{}, before); why != "" {
				t.Errorf("expected no new login before the date, got %q", why)
			}
			got := r.hostAt(midnight).Ended(&login, at, time.Time{}, midnight)
			if (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
				t.Errorf("expected a reason with %q, got %q", c.want, got)
			}
		})
	}
}

func TestUnknownOutputOfChageIsAnError(t *testing.T) {
	for _, text := range []string{"", "Account expires : never\n", "Password expires : never\nAccount expires : soon\n"} {
		if _, err := parseExpired(text, time.Now()); err == nil {
			t.Errorf("expected an error for %q", text)
		}
	}
}
