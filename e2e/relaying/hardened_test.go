package relaying_test

import (
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"volant/controller/server/relay"
	"volant/internal/testkit/testneed"
)

// fipsPolicy is an OpenSSL configuration with only the algorithms that FIPS policies allow.
const fipsPolicy = `openssl_conf = init
[init]
ssl_conf = ssl
[ssl]
system_default = policy
[policy]
CipherString = @SECLEVEL=2:kEECDH:kEDH:-aDSS:-CHACHA20:-3DES:!eNULL:!aNULL:!MD5:-SHA384:-CAMELLIA:-ARIA
Ciphersuites = TLS_AES_256_GCM_SHA384:TLS_AES_128_GCM_SHA256
SignatureAlgorithms = ECDSA+SHA256:ECDSA+SHA384:ECDSA+SHA512:rsa_pss_rsae_sha256:RSA+SHA256
Groups = secp256r1:secp521r1:secp384r1:ffdhe2048
`

// TestCommandDownloadsUnderEachTLSPolicy runs the enrollment command with curl, up to the point
// where it has the script.
func TestCommandDownloadsUnderEachTLSPolicy(t *testing.T) {
	testneed.Programs(t, "curl")
	t.Parallel()
	s := newSite(t)
	s.stop()
	s.web = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/enrol/token" {
			w.WriteHeader(http.StatusForbidden)
		}
		_, _ = w.Write([]byte("the script"))
	})
	s.start(s.Hosts, s.address)
	download := func(line string) string { return strings.TrimSuffix(line, "| $sudo sh") }
	current, err := relay.Command(s.address, s.id, "token")
	if err != nil {
		t.Fatal(err)
	}
	otherServer, err := relay.Command(s.address, identity(t), "token")
	if err != nil {
		t.Fatal(err)
	}
	first, rest, _ := strings.Cut(current, ";sha256//")
	onlyEd25519 := first + rest[strings.Index(rest, "'"):]

	for name, c := range map[string]struct{ line, policy, want string }{
		"default":              {current, "", "the script"},
		"FIPS":                 {current, fipsPolicy, "the script"},
		"FIPS without TLS 1.3": {current, fipsPolicy + "MaxProtocol = TLSv1.2\n", "the script"},
		"command of 0.4.0":     {onlyEd25519, "", "the script"},
		"FIPS, only Ed25519":   {onlyEd25519, fipsPolicy, "does not match pinned"},
		"expired token":        {strings.Replace(current, "/enrol/token", "/enrol/old", 1), "", "used up, expired or revoked"},
		"another server":       {otherServer, "", "does not match pinned"},
		"FIPS, another server": {otherServer, fipsPolicy, "does not match pinned"},
	} {
		config := filepath.Join(t.TempDir(), "openssl.cnf")
		if err := os.WriteFile(config, []byte(c.policy), 0o600); err != nil {
			t.Fatal(err)
		}
		cmd := exec.CommandContext(t.Context(), "sh", "-c", download(c.line))
		cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "OPENSSL_CONF=" + config}
		out, err := cmd.CombinedOutput()
		if succeeds := c.want == "the script"; (err == nil) != succeeds || !strings.Contains(string(out), c.want) {
			t.Errorf("%s: expected %q, got %v: %s", name, c.want, err, out)
		}
	}
}

// TestEnrollmentOnHardenedHost runs the printed command as root, on a host with noexec temporary
// directories, umask 077, the FIPS algorithms and a sudo that requires a terminal.
func TestEnrollmentOnHardenedHost(t *testing.T) {
	testneed.SystemTier(t)
	t.Parallel()
	n := newNetwork(t, "h", false)
	n.serve()
	data, policy := filepath.Join(n.dir, "data"), "/etc/ssl/fips.cnf"
	line := strings.TrimSpace(n.must(n.server, volant()+" agent enroll --server-dir "+data+" 2> /dev/null"))
	refused := n.boot("mount -o remount,noexec /var/lib; " + line + " || echo exit $?; echo in /var/lib: $(ls /var/lib).")
	if !strings.Contains(refused, "mounted noexec") || !strings.HasSuffix(refused, "exit 1\nin /var/lib: .\n") {
		t.Errorf("expected a refusal that leaves no files, got:\n%s", refused)
	}
	harden := `for d in /var/tmp /tmp /dev/shm; do mount -t tmpfs -o noexec tmpfs $d; done
echo 'Defaults requiretty' > /etc/sudoers.d/tty
printf %s '` + fipsPolicy + `' > ` + policy + `; export OPENSSL_CONF=` + policy + `
mount -t tmpfs tmpfs /proc/sys; mkdir /proc/sys/crypto; echo 1 > /proc/sys/crypto/fips_enabled
mkdir -p /proc/sys/kernel/random; echo 6b1c0c5e-0000-4000-8000-000000000001 > /proc/sys/kernel/random/boot_id
umask 077
`
	out := n.boot(harden + line + "; echo in /var/lib: $(ls /var/lib).; cat " + agentHome + "/agent.json")
	t.Cleanup(func() { endAgent(t, out) })
	for _, want := range []string{"This host is enrolled as laptop", "in /var/lib: volant-agent.", "FIPS mode"} {
		if !strings.Contains(out, want) {
			t.Fatalf("expected %q, got:\n%s", want, out)
		}
	}
	site := filepath.Join(n.dir, "site.yml")
	const play = `- hosts: all
  gather_facts: false
  tasks:
    - {copy: {content: text, dest: /run/file}, register: copied}
    - {command: "python3 -c 'import hashlib; print(hashlib.md5(b\"text\").hexdigest())'", register: python}
    - assert: {that: copied.md5sum == python.stdout}
`
	if err := os.WriteFile(site, []byte(play), 0o600); err != nil {
		t.Fatal(err)
	}
	run := n.must(n.server, "VOLANT_STATE_DIR="+data+" "+volant()+" playbook -i "+filepath.Join(data, "enrolled.yml")+" "+site)
	if !strings.Contains(run, "ok=3") || strings.Count(run, "is in FIPS mode") != 1 {
		t.Errorf("expected Python's md5sum and one warning about FIPS mode, got:\n%s", run)
	}
}
