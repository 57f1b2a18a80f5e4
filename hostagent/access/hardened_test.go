package access

import (
	"os"
	"runtime"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"volant/internal/testkit/testwait"
)

const (
	dropIns = "/etc/ssh/sshd_config.d"
	pidFile = "/run/sshd.pid"
)

// newRedHatTree returns a host with Red Hat's layout of the files of sshd and PAM.
func newRedHatTree(t *testing.T, mine string) tree {
	t.Helper()
	r := newTree(t, mine)
	r.write("/etc/ssh/revoked_keys", "")
	r.write("/etc/pam.d/sshd", "auth substack password-auth\naccount required pam_nologin.so\naccount include password-auth\n"+
		"@include common-account\nsession optional pam_motd.so motd=/run/motd\nsession include postlogin\n")
	r.write("/etc/pam.d/password-auth", "auth required pam_faillock.so preauth\naccount required pam_access.so\n"+
		"account [success=1 default=ignore] pam_listfile.so item=user \\\n sense=deny file=/etc/denied\n"+
		"account sufficient pam_localuser.so\naccount [default=bad success=ok user_unknown=ignore] pam_sss.so\n")
	r.write("/usr/lib/pam.d/common-account", "account required pam_shells.so\n")
	r.restartSSHD()
	return r
}

// restartSSHD writes the PID file at a later time than all other files.
func (r tree) restartSSHD() {
	r.t.Helper()
	r.waitForClock()
	r.write(pidFile, "1\n")
}

// waitForClock returns when a changed file would get a new timestamp.
func (r tree) waitForClock() {
	r.t.Helper()
	r.write("/clock", "")
	testwait.Until(r.t, "file timestamps to advance", stampOf(r.account.root+"/clock").Settled)
}

// deny takes all permissions from files, until the test ends.
func (r tree) deny(names ...string) {
	r.t.Helper()
	for _, name := range names {
		if err := os.Chmod(r.account.root+name, 0); err != nil {
			r.t.Fatal(err)
		}
		r.t.Cleanup(func() { _ = os.Chmod(r.account.root+name, 0o700) })
	}
}

// host reads the files on a thread without capabilities, so that permissions apply to root too.
func (r tree) host() *Host {
	r.t.Helper()
	return r.hostAt(time.Now())
}

func (r tree) hostAt(now time.Time) (h *Host) {
	r.t.Helper()
	done := make(chan error)
	go func() { // ends at once, and takes its thread with it
		runtime.LockOSThread()
		var none [2]unix.CapUserData
		err := unix.Capset(&unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}, &none[0])
		h = NewWatch(r.account).Host(now)
		done <- err
	}()
	if err := <-done; err != nil {
		r.t.Fatal(err)
	}
	return h
}

// TestRevocationOnHardenedHosts makes one change after a login with a known key.
func TestRevocationOnHardenedHosts(t *testing.T) {
	mine, key := newKey(t)
	write := func(name, text string) func(tree) { return func(r tree) { r.write(name, text) } }
	settings := []string{"/etc/ssh/sshd_config", dropIns}
	for name, c := range map[string]struct {
		denied []string
		change func(tree)
		want   string // in the reason; "" for none
	}{
		"nothing":                          {settings, func(tree) {}, ""},
		"an unrelated file":                {settings, write("/run/motd", "hello"), ""},
		"a restart with readable settings": {nil, tree.restartSSHD, ""},
		"a restart with unreadable ones":   {settings, tree.restartSSHD, "reloaded"},
		"a restart with unlisted drop-ins": {[]string{dropIns}, tree.restartSSHD, "reloaded"},
		"a restart with a private drop-in": {[]string{dropIns + "/site.conf"}, tree.restartSSHD, "reloaded"},
		"sshd stops":                       {settings, func(r tree) { _ = os.Remove(r.account.root + pidFile) }, "stopped"},
		"a key is revoked":                 {settings, write("/etc/ssh/revoked_keys", mine), "rules"},
		"an included PAM file":             {nil, func(r tree) { r.edit("/etc/pam.d/password-auth", "pam_access", "pam_deny") }, "rules"},
		"a vendor's PAM file is replaced":  {nil, write("/etc/pam.d/common-account", "account required pam_deny.so"), "rules"},
		"a file of pam_access":             {nil, write("/etc/security/access.d/10.conf", "-:deploy:ALL"), "rules"},
		"a file of pam_listfile":           {nil, write("/etc/denied", "deploy"), "rules"},
		"the list of shells":               {nil, write("/etc/shells", "/bin/sh"), "rules"},
		"an include of unreadable rules":   {[]string{"/etc/pam.d/sshd"}, write("/etc/pam.d/password-auth", "account required pam_deny.so"), "rules"},
		"failed passwords":                 {nil, write("/run/faillock/deploy", "three"), ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newRedHatTree(t, mine)
			r.deny(c.denied...)
			r.restartSSHD()
			login, at := r.host().Login(key), time.Now()
			r.waitForClock()
			c.change(r)
			got := r.host().Ended(&login, at, time.Time{}, at.Add(time.Hour))
			if (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
				t.Errorf("expected a reason with %q, got %q", c.want, got)
			}
		})
	}
}

func TestSettingsThatApplyAfterTheLoginEndIt(t *testing.T) {
	mine, key := newKey(t)
	r := newRedHatTree(t, mine)
	r.write(dropIns+"/deny.conf", "DenyUsers deploy\n")
	login, now := r.host().Login(key), time.Now()
	if why := r.host().Ended(&login, now, time.Time{}, now); why != "" {
		t.Errorf("expected access before the reload, got %q", why)
	}
	r.restartSSHD()
	if r.host().Ended(&login, now, time.Time{}, now) == "" {
		t.Error("expected the reload to require a new login")
	}
}

func TestFailedPasswordsEndALoginWithoutAKey(t *testing.T) {
	mine, _ := newKey(t)
	r := newRedHatTree(t, mine)
	login, now := r.host().Login(""), time.Now()
	r.write("/run/faillock/deploy", "three")
	if r.host().Ended(&login, now, time.Time{}, now) == "" {
		t.Error("expected a new login to be required")
	}
}

// TestUnobservedLoginsLastAMinute covers hosts where access can end without a visible change.
func TestUnobservedLoginsLastAMinute(t *testing.T) {
	mine, key := newKey(t)
	for name, c := range map[string]struct {
		setup          func(tree)
		known, unknown string // in the reason; "" for none
	}{
		"a local account with SSSD installed": {func(tree) {}, "", ""},
		"a directory account":                 {func(r tree) { r.edit("/etc/passwd", "deploy:x", "other:x") }, "not a local", "not a local"},
		"SSSD checks local accounts":          {func(r tree) { r.edit("/etc/pam.d/password-auth", "sufficient", "optional") }, "pam_sss", "pam_sss"},
		"a command supplies keys":             {func(r tree) { r.write(dropIns+"/keys.conf", "AuthorizedKeysCommand /bin/keys\n") }, "", "a command"},
		"no command supplies keys":            {func(r tree) { r.write(dropIns+"/keys.conf", "AuthorizedKeysCommand none\n") }, "", ""},
		"unreadable settings":                 {func(r tree) { r.deny(dropIns) }, "", "cannot be read"},
		"sshd trusts an authority":            {func(r tree) { r.write(dropIns+"/ca.conf", "TrustedUserCAKeys /etc/ssh/ca\n") }, "", "certificate"},
		"the account trusts one":              {func(r tree) { r.write(keysFile+"2", "cert-authority "+mine+"\n") }, "", "certificate"},
		"the expiry date is unknown": {func(r tree) {
			r.write("/etc/passwd", "deploy:x:invalid:1000:D:/home/deploy:/bin/bash\n") // chage fails
			r.deny("/etc/shadow")
		}, "expiry date", "expiry date"},
		"unreadable settings, no PID file": {func(r tree) {
			r.deny(dropIns)
			_ = os.Remove(r.account.root + pidFile)
		}, "no PID file", "no PID file"},
		"revoked keys in a private directory": {func(r tree) {
			r.write(dropIns+"/keys.conf", "RevokedKeys /etc/private/revoked\n")
			r.write("/etc/private/revoked", "")
			r.deny("/etc/private")
		}, "/etc/private/revoked", "/etc/private/revoked"},
		"authorities in a private directory": {func(r tree) {
			r.write(dropIns+"/keys.conf", "TrustedUserCAKeys /etc/private/ca\n")
			r.write("/etc/private/ca", "")
			r.deny("/etc/private")
		}, "", "/etc/private/ca"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newRedHatTree(t, mine)
			c.setup(r)
			h, at := r.host(), time.Now()
			later := at.Add(UnobservedFor + time.Second)
			for key, want := range map[string]string{key: c.known, "": c.unknown} {
				login := h.Login(key)
				if got := h.Ended(&login, at, time.Time{}, later); (got == "") != (want == "") || !strings.Contains(got, want) {
					t.Errorf("key %q: expected a reason with %q, got %q", key, want, got)
				}
				if got := h.Ended(&login, at, time.Time{}, at.Add(time.Second)) + h.Ended(&login, at, at, later); got != "" {
					t.Errorf("key %q: expected the run that logged in to be served, got %q", key, got)
				}
			}
		})
	}
}
