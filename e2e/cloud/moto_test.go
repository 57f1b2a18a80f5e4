package cloud

import (
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"volant/e2e/harness"
	"volant/internal/testkit/testwait"
)

// motoAddress is moto's default. It is free, because the test has a network of its own.
const motoAddress = "127.0.0.1:5000"

var awsEnv = []string{
	"AWS_ACCESS_KEY_ID=not-a-key",
	"AWS_SECRET_ACCESS_KEY=not-a-secret",
	"AWS_EC2_METADATA_DISABLED=true",
	"AWS_ENDPOINT_URL=http://" + motoAddress,
}

// inPrivateNetwork reports whether the test is in a network namespace without a route out, where
// boto3 can reach neither AWS nor a metadata service. If not, it has run the test in one.
func inPrivateNetwork(t *testing.T) bool {
	t.Helper()
	if os.Getenv("VOLANT_TEST_CHILD") != "" {
		harness.Must(t, nil, "ip", "link", "set", "lo", "up")
		return true
	}

	// The first lab on a machine downloads its image.
	t.Run("image", func(t *testing.T) { harness.NewLab(t, "systemd", "1") })

	cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$", "-test.timeout=20m", "-test.v")
	cmd.Env = append(os.Environ(), "VOLANT_TEST_CHILD=1")
	cmd.SysProcAttr = &syscall.SysProcAttr{Unshareflags: syscall.CLONE_NEWNET}
	out, err := cmd.CombinedOutput()
	if err != nil || strings.Contains(string(out), "--- SKIP") {
		t.Fatalf("expected the test to pass in a network namespace: %v\n%s", err, out)
	}
	t.Logf("%s", out)
	return false
}

// startMoto starts moto from a virtual environment, and stops it with the test.
func startMoto(t *testing.T, venv string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), filepath.Join(venv, "bin", "moto_server"))
	// By default the plugin asks every region, and moto would load a catalog of images for each.
	cmd.Env = append(os.Environ(), "MOTO_EC2_LOAD_DEFAULT_AMIS=false")
	if err := cmd.Start(); err != nil {
		t.Fatalf("expected the moto that make system-needs installs: %v", err)
	}
	t.Cleanup(func() { _ = cmd.Wait() }) // the end of the test has killed it

	testwait.Until(t, "moto listens", func() bool {
		conn, err := net.Dial("tcp", motoAddress)
		return err == nil && conn.Close() == nil
	})
}
