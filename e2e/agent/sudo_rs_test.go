package agent

import (
	"flag"
	"os"
	"path/filepath"
	"testing"
	"time"

	"volant/e2e/harness"
)

var sudoProfile = flag.String("sudo.profile", "ubuntu", "the profile of the host with sudo-rs: ubuntu or testing")

// useFaillock counts failed passwords, as the CIS benchmarks require.
const useFaillock = `cat > /etc/pam.d/common-auth << END
auth requisite pam_faillock.so preauth deny=30
auth [success=1 default=ignore] pam_unix.so
auth [default=die] pam_faillock.so authfail deny=30
auth required pam_permit.so
END`

// TestSudoRs checks passwords with sudo-rs, whose prompt and messages differ from those of sudo.
func TestSudoRs(t *testing.T) {
	t.Parallel()
	l := harness.ProfileLab(t, *sudoProfile, 1)
	out, code := l.Exec("h1", "sudo --version")
	l.Want(out, code, 0, "sudo-rs")
	wrong := filepath.Join(t.TempDir(), "password")
	if err := os.WriteFile(wrong, []byte("guess\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	right := "--become-password-file=" + filepath.Join(l.Dir, "ops.password")
	id := func(wantCode int, want string, args ...string) {
		t.Helper()
		args = append([]string{"adhoc", "-i", l.Inventory(), "-e", "ansible_user=ops", "-b", "-a", "id", "all"}, args...)
		out, code := l.Run(2*time.Minute, "volant", args...)
		l.Want(out, code, wantCode, want)
	}
	for _, setup := range []string{"true", useFaillock} {
		out, code := l.Exec("h1", setup)
		l.Want(out, code, 0)
		id(2, "Missing sudo password")
		id(2, "Incorrect sudo password", "--become-password-file="+wrong)
		id(0, "uid=0(root)", right)
	}
	id(0, "(nobody)", right, "--become-user=nobody")
}
