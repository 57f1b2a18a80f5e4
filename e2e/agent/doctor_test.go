package agent

import (
	"encoding/json"
	"flag"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"volant/controller/inspect/doctor"
	"volant/e2e/harness"
	"volant/internal/jobenv"
)

var doctorProfiles = flag.String("doctor.profiles", "hardened minimal", "the `profiles` of TestDoctorTellsTheTruth")

// listFiles prints the directories and files that doctor could change. Logins change the others.
const listFiles = `dirs="/etc /home /root /tmp /var/tmp /dev/shm /var/lib /usr/local"
{ find $dirs -type d -exec stat -c '%n %a %u' {} +; find $dirs ! -type d -exec stat -c '%n %a %u %s %y' {} +; } 2>/dev/null |
	grep -v -e /systemd-private- -e ^/var/lib/wtmpdb -e ^/var/lib/lastlog -e ^/var/lib/sudo | sort`

// examine runs doctor on h1, expects the host to stay as it is, and returns the status of each
// feature and the output.
func examine(t *testing.T, l *harness.Lab, args ...string) (map[string]doctor.Status, string) {
	t.Helper()
	before := strings.Split(hostOutput(t, l, listFiles), "\n")
	out, code := volantAgent(l, append([]string{"doctor", "--json"}, args...)...)
	if diff := cmp.Diff(before, strings.Split(hostOutput(t, l, listFiles), "\n")); diff != "" || len(before) < 20 {
		t.Errorf("expected the same listing of %d files after doctor:\n%s", len(before), diff)
	}

	var report struct{ Groups []doctor.Group }
	if err := json.Unmarshal([]byte(out), &report); err != nil || len(report.Groups) != 1 {
		t.Fatalf("expected a report with one group, got exit code %d, %v:\n%s", code, err, out)
	}
	if attention := report.Groups[0].NeedsAttention(); attention != (code == 3) {
		t.Errorf("expected the exit code 3 exactly if the host needs attention, got %d:\n%s", code, out)
	}
	statuses := map[string]doctor.Status{}
	for _, f := range report.Groups[0].Findings {
		statuses[f.Feature] = f.Status
	}
	return statuses, out
}

func adhoc(l *harness.Lab, args ...string) (string, int) {
	return l.Run(2*time.Minute, "volant", append([]string{"adhoc", "-i", l.Inventory(), "h1"}, args...)...)
}

// TestDoctorTellsTheTruth compares what doctor says of a host without an agent with what then
// happens there.
func TestDoctorTellsTheTruth(t *testing.T) {
	harness.SystemTier(t)
	t.Parallel()
	for profile := range strings.FieldsSeq(*doctorProfiles) {
		t.Run(profile, func(t *testing.T) {
			t.Parallel()
			l := harness.ProfileLab(t, profile, 1)
			checkPasswords(t, l)
			said, report := examine(t, l)
			t.Log(said)
			checkFeatures(t, l, said, report)
			if again, out := examine(t, l); !cmp.Equal(said, again) {
				t.Errorf("expected the same verdicts with an agent, got:\n%s", out)
			}
			if profile == "minimal" {
				job := append(slices.Clone(l.Env), jobenv.Watch+"=job", jobenv.WatchAsRoot+"=true")
				site := l.File("site.yml", "- {hosts: all, gather_facts: false, tasks: [{raw: 'true'}]}\n")
				out, code := l.RunEnv(job, time.Minute, "volant", "playbook", "-i", l.Inventory(), site)
				l.Want(out, code, 0, "the root watcher needs systemd")
			}
		})
	}
}

// checkPasswords examines the host as ops, whose sudo needs a password.
func checkPasswords(t *testing.T, l *harness.Lab) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(l.Dir, "ops.password"))
	if err != nil {
		t.Fatal(err)
	}
	password := strings.TrimSpace(string(text))
	hostOutput(t, l, "mkdir -p /home/ops/.ssh && cp /home/deploy/.ssh/authorized_keys /home/ops/.ssh/ && chown -R ops /home/ops/.ssh")
	for given, want := range map[string]doctor.Status{"": doctor.Unknown, password: doctor.Works} {
		said, out := examine(t, l, "-e", "ansible_user=ops volant_agent_listen=none ansible_become_password="+given)
		if said["become"] != want || strings.Contains(out, password) {
			t.Errorf("expected become to be %s, and no password in the report:\n%s", want, out)
		}
	}
}

// checkFeatures uses the features, and compares the outcomes with the verdicts.
func checkFeatures(t *testing.T, l *harness.Lab, said map[string]doctor.Status, report string) {
	t.Helper()
	expect := func(feature string, worked bool, out string) {
		t.Helper()
		if worked != (said[feature] == doctor.Works) {
			t.Errorf("doctor called %s %s, but worked=%t:\n%s\n%s", feature, said[feature], worked, out, strings.Join(strings.Fields(report), " "))
		}
	}

	out, code := adhoc(l, "-v", "--become", "-m", "copy", "-a", "dest=/etc/doctor content=new")
	expect("become", code == 0 && hostOutput(t, l, "stat -c %u /etc/doctor") == "0", out)
	if said["udp"] != doctor.Works { // a busy machine may also make SSH the faster way
		l.Want(out, code, 0, "does not respond on UDP")
	}
	out, _ = l.Run(2*time.Minute, "volant", "undo", "last", "--yes")
	if _, code := l.Exec("h1", "test -e /etc/doctor"); code == 0 || said["undo"] == doctor.Unavailable || said["undo"] == doctor.Unknown {
		t.Errorf("expected undo to be available and to remove the file, but doctor called it %s:\n%s", said["undo"], out)
	}

	out, _ = volantAgent(l, "status")
	endedWithLogin := said["reboot"] == doctor.Slow && strings.Contains(out, "stopped")
	expect("agent", strings.Contains(out, "running") || endedWithLogin, out)
	expect("reboot", strings.Contains(out, " unit"), out)

	module := l.File("library/in_python.py", "#!/usr/bin/python\nfrom ansible.module_utils.basic import AnsibleModule\nAnsibleModule({}).exit_json()\n")
	out, code = adhoc(l, "-M", filepath.Dir(module), "-m", "in_python")
	expect("python", code == 0, out)
	out, code = adhoc(l, "-m", "ping", "--revert-on-lockout", "5m")
	expect("lockout", code == 0, out)
}
