package access

import (
	"strings"
	"testing"
	"time"
)

// TestLoginsEndWithTheirCredential expects new links until the end, and open ones beyond it.
func TestLoginsEndWithTheirCredential(t *testing.T) {
	mine, key := newKey(t)
	end := time.Date(2030, 1, 2, 3, 4, 5, 0, time.UTC)
	const option = `expiry-time="20300102030405Z"`
	for name, c := range map[string]struct {
		line, key string
		ends      int64
	}{
		"a certificate":              {"cert-authority " + mine, "", end.Unix()},
		"a jump host's certificate":  {mine, key, end.Unix()},
		"an authority that expires":  {"cert-authority," + option + " " + mine, "", end.Unix() + 600},
		"a key that expires":         {option + " " + mine, key, 0},
		"a key that was not named":   {option + " " + mine, "", 0},
		"the first of several times": {`expiry-time="20300102030405utc",expiry-time="20400101" ` + mine, key, 0},
	} {
		t.Run(name, func(t *testing.T) {
			r := newTree(t, mine)
			r.edit(keysFile, mine, c.line)
			w, at, before := NewWatch(r.account), end.Add(-10*time.Minute), end.Add(-time.Second)
			login := w.Host(at).Login(c.key)
			login.Ends = c.ends
			if got := KeyEnd(r.account, c.key, at); got.Equal(end) != strings.Contains(c.line, "expiry-time") {
				t.Errorf("got %v as the end of the key", got)
			}
			if why := w.Host(before).Ended(&login, at, time.Time{}, before); why != "" {
				t.Errorf("expected a new link before the end, got %q", why)
			}
			if w.Host(end).Ended(&login, at, time.Time{}, end) == "" {
				t.Error("expected no new link at the end")
			}
			if why := w.Host(end).Ended(&login, at, at, end); why != "" {
				t.Errorf("expected the open link to continue, got %q", why)
			}
		})
	}
}

func TestKeyEndIgnoresOtherKeysAndPastTimes(t *testing.T) {
	mine, key := newKey(t)
	other, _ := newKey(t)
	r := newTree(t, mine)
	r.edit(keysFile, mine, `expiry-time="20200101" `+mine+"\n"+mine+"\n"+`expiry-time="20400101" `+other)
	if got := KeyEnd(r.account, key, time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)); !got.IsZero() {
		t.Errorf("expected no end, got %v", got)
	}
}

func TestKeyThatExpiresDuringTheLoginEndsIt(t *testing.T) {
	mine, key := newKey(t)
	r := newTree(t, mine)
	r.edit(keysFile, mine, `expiry-time="20300101Z" `+mine)
	end := time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	if got := KeyEnd(r.account, key, end.Add(3*time.Second)); !got.Equal(end) {
		t.Errorf("expected the end %v, got %v", end, got)
	}
}

func TestLoginEndsWhenTheSocketUnitChanges(t *testing.T) {
	for _, file := range []string{"ssh.socket.d/listen.conf", "sshd.socket"} {
		mine, key := newKey(t)
		r := newTree(t, mine)
		w, now := NewWatch(r.account), time.Now()
		login := w.Host(now).Login(key)
		r.write("/etc/systemd/system/"+file, "[Socket]\nListenStream=\nListenStream=2222\n")
		if w.Host(now).Ended(&login, now, time.Time{}, now) == "" {
			t.Errorf("%s: expected a new login after the port has moved", file)
		}
	}
}
