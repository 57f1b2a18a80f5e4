package home

import (
	"os"
	"testing"

	"volant/internal/testkit/testneed"
)

func TestInteractiveOnly(t *testing.T) {
	for text, want := range map[string]bool{
		"":                                      true,
		"# a\n\n# b":                            true,
		"# a\n[ -z \"$PS1\" ] && return\nA=1\n": true,
		"case $- in\n    *i*) ;;\n      *) return;;\nesac\nA=1\n": true,
		"# a\n. ~/.env\n[ -z \"$PS1\" ] && return\n":              false,
		"# a\nexport A=1": false,
	} {
		if got := interactiveOnly.MatchString(text); got != want {
			t.Errorf("%q: got %v, want %v", text, got, want)
		}
	}
}

func TestShellFollowsSourcedFile(t *testing.T) {
	testneed.Programs(t, "bash")
	dir := t.TempDir()
	write := func(text string) {
		t.Helper()
		if err := os.WriteFile(dir+"/env", []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write("export OLD=1 PATH=/opt/a:$PATH; umask 077")
	// Not every build of bash reads ~/.bashrc for sshd, so BASH_ENV names it too.
	if err := os.WriteFile(dir+"/.bashrc", []byte(`[ -n "$once" ] || . ~/env; once=1`), 0o600); err != nil {
		t.Fatal(err)
	}
	l := Login{Home: dir, Cwd: dir, Umask: 0o077, Environ: []string{
		"HOME=" + dir, "SHELL=bash", "SSH_CLIENT=a", "BASH_ENV=" + dir + "/.bashrc", "PAM=1", "OLD=1", "PATH=/opt/a:/usr/bin:/bin",
	}}
	l.RecordStartup(t.Context())
	s := NewShell(func() Login { return l })
	for i, step := range []struct {
		text, session string
		changes       uint64
		want          string
		umask         int
	}{
		{"export OLD=1 PATH=/opt/a:$PATH; umask 077", "1", 0, "1 1 /opt/a:/usr/bin:/bin", 0o077},
		{"echo noise; export PATH=/opt/b:$PATH", "1", 1, "1  /opt/b:/usr/bin:/bin", 0o022},
		{"export OLD=2; umask 027", "2", 1, "1 2 /usr/bin:/bin", 0o027},
	} {
		write(step.text)
		if err := s.Refresh(t.Context(), step.session, step.changes, false); err != nil {
			t.Fatal(err)
		}
		env := envMap(s.Login().Environ)
		if got := env["PAM"] + " " + env["OLD"] + " " + env["PATH"]; got != step.want || s.Login().Umask != step.umask {
			t.Errorf("step %d: got %q and umask %o, want %q and %o", i, got, s.Login().Umask, step.want, step.umask)
		}
	}
}
