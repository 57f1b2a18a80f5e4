package home

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestSystemEnv(t *testing.T) {
	file := filepath.Join(t.TempDir(), "environment")
	s := systemEnv{paths: []string{file}}
	joined := Login{Environ: []string{"HOME=/root", "PATH=/bin"}}
	for _, step := range []struct {
		text string
		want []string
	}{
		{
			"# A=comment\nPATH=\"/opt/bin:/bin\"\n  export B='x y'\nC=$HOME#rest\nD=one\\\ntwo\nnot a variable\nE=\n",
			[]string{"HOME=/root", "PATH=/opt/bin:/bin", "B=x y", "C=$HOME", "D=onetwo", "E="},
		},
		{"B=1\nB=2", []string{"HOME=/root", "PATH=/bin", "B=2"}},
	} {
		if err := os.WriteFile(file, []byte(step.text), 0o600); err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(step.want, s.apply(joined, false).Environ); diff != "" {
			t.Errorf("with %q (-want +got):\n%s", step.text, diff)
		}
	}

	// sshd has applied the file already, and ~/.ssh/environment may have overridden it.
	overSSH := Login{Environ: []string{"SSH_CONNECTION=192.0.2.1 1 192.0.2.2 22", "B=own"}}
	if diff := cmp.Diff(overSSH, s.apply(overSSH, true)); diff != "" {
		t.Errorf("a login over SSH has changed (-want +got):\n%s", diff)
	}
}
