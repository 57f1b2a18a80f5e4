package home

import (
	"os"
	"slices"
	"testing"

	"golang.org/x/sys/unix"
)

// The umask belongs to the whole process, so other goroutines create their files with it.
func TestReadingTheLoginNeverChangesTheUmask(t *testing.T) {
	want := CurrentLogin().Umask
	done := make(chan struct{})
	go func() {
		defer close(done)
		for range 200 {
			CurrentLogin()
		}
	}()
	for {
		if got := unix.Umask(want); got != want {
			t.Errorf("expected the umask to stay %03o, got %03o", want, got)
			<-done
			return
		}
		select {
		case <-done:
			return
		default:
		}
	}
}

func TestTasksLeaveAWorkingDirectoryThatIsGone(t *testing.T) {
	h, userHome, dir := Home(t.TempDir()), t.TempDir(), t.TempDir()
	if err := h.saveLogin(Login{Home: userHome, Cwd: dir, Environ: []string{"PWD=" + dir}}); err != nil {
		t.Fatal(err)
	}
	login := h.LoginSource()
	expect := func(want string) {
		t.Helper()
		if got := login(); got.Cwd != want || !slices.Equal(got.Environ, []string{"PWD=" + want}) {
			t.Errorf("got %s with %q, want %s", got.Cwd, got.Environ, want)
		}
	}
	expect(dir)

	if err := os.Remove(dir); err != nil {
		t.Fatal(err)
	}
	expect(userHome)

	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	expect(dir)
}

func TestDetachedLoginHasNoDirectoriesOfTheShell(t *testing.T) {
	userHome := t.TempDir()
	shell := Login{Home: userHome, Cwd: "/mnt", Environ: []string{"PWD=/mnt", "TMPDIR=/tmp/user/0", "LANG=C"}}
	want := []string{"LANG=C", "PWD=" + userHome}
	if got := shell.detached(nil); got.Cwd != userHome || !slices.Equal(got.Environ, want) {
		t.Errorf("got %s with %q, want %s with %q", got.Cwd, got.Environ, userHome, want)
	}
}

func TestDetachedLoginHasNoSecretsOfTheShell(t *testing.T) {
	want := []string{"APP_TOKEN=a", "PGPASSFILE=/etc/pgpass", "OPTIONS=TOKEN=b"}
	secrets := []string{"PGPASSWORD=c", "MYSQL_PWD=d", "AWS_SECRET_ACCESS_KEY=e", "SUDO_COMMAND=sh -s f"}
	shell := Login{Home: "/", Cwd: "/", Environ: slices.Concat(secrets, want)}
	if got := shell.detached([]string{"APP_TOKEN=a"}); !slices.Equal(got.Environ, want) {
		t.Errorf("got %q, want %q", got.Environ, want)
	}
}
