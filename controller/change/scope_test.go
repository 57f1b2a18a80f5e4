package change

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"volant/controller/project/config"
	"volant/controller/report/record"
	"volant/internal/masking"
	"volant/wire"
)

const (
	testRun       = "20260102-030405-6a7b"
	testSecret    = "correct-horse-battery"
	testRecipient = "age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p"
)

// testOptions describe a run whose record is open in the state directory.
func testOptions(t *testing.T, dir string, env map[string]string) Options {
	t.Helper()
	cfg, err := config.Load(config.Source{Dir: dir, Home: dir, Getenv: func(name string) (string, bool) { v, ok := env[name]; return v, ok }})
	if err != nil {
		t.Fatal(err)
	}
	masker := masking.New()
	masker.Add(testSecret)
	r := record.New(record.Run{ID: testRun, Begun: time.Now()}, &record.Secrets{Masker: masker})
	if err := r.Open(dir); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = r.Close(0, nil, nil, "") })
	r.Line(&record.Hosts{Undo: "on"})
	return Options{
		Config: cfg, StateDir: dir, Record: r, User: "ann", Dir: "/srv/site", Commit: func() string { return "abc" },
		Warn: func(format string, args ...any) { t.Errorf("unexpected warning: "+format, args...) },
	}
}

func TestScopeHasSettingsAndNoSecrets(t *testing.T) {
	dir := t.TempDir()
	tracker, err := NewTracker(testOptions(t, dir, nil))
	if err != nil {
		t.Fatal(err)
	}
	keys, err := DefaultKeys(dir)
	if err != nil {
		t.Fatal(err)
	}
	want := &wire.UndoScope{
		Run: testRun, Host: "web1", Recipients: keys.Recipients(), Tracked: []string{"/etc"}, MaxAge: 14 * 86400, MaxBytes: 256 << 20,
		User: "ann", Commit: "abc", Task: "set " + record.Hidden, Path: "site.yml:3", Private: true,
	}
	if diff := cmp.Diff(want, tracker.Scope("web1", Task{Name: "set " + testSecret, Path: "/srv/site/site.yml:3", Private: true})); diff != "" {
		t.Errorf("scope (-want +got):\n%s", diff)
	}
}

func TestAgentsPrepareOnlyForRunsWithPrograms(t *testing.T) {
	for action, want := range map[string]bool{
		"ansible.builtin.copy": false, "ansible.builtin.service": false,
		"ansible.builtin.shell": true, "ansible.builtin.include_tasks": true, "community.general.ini_file": true, "": true,
	} {
		tracker, err := NewTracker(testOptions(t, t.TempDir(), nil))
		if err != nil {
			t.Fatal(err)
		}
		tracker.Expect(action)
		tracker.Expect("ansible.builtin.meta")
		if got := tracker.Scope("web1", Task{}).Programs; got != want {
			t.Errorf("action %q: Programs is %t, expected %t", action, got, want)
		}
	}
}

func TestSettingsAreValidated(t *testing.T) {
	for _, tc := range []struct{ name, text, want string }{
		{"VOLANT_UNDO", "off", "off"},
		{"VOLANT_UNDO_MAX_AGE", "36h", "129600 268435456 [/etc] 1"},
		{"VOLANT_UNDO_MAX_AGE", "14", "undo_max_age"},
		{"VOLANT_UNDO_MAX_AGE", "0d", "undo_max_age"},
		{"VOLANT_UNDO_MAX_AGE", "-1h", "undo_max_age"},
		{"VOLANT_UNDO_MAX_AGE", "60000d", "undo_max_age"},
		{"VOLANT_UNDO_MAX_SIZE", "1 GiB", "1209600 1073741824 [/etc] 1"},
		{"VOLANT_UNDO_MAX_SIZE", "4096", "1209600 4096 [/etc] 1"},
		{"VOLANT_UNDO_MAX_SIZE", "0", "undo_max_size"},
		{"VOLANT_UNDO_MAX_SIZE", "1 bucket", "undo_max_size"},
		{"VOLANT_UNDO_MAX_SIZE", "99999999999GiB", "undo_max_size"},
		{"VOLANT_UNDO_TRACKED", "/etc/, /opt/app,/etc", "[/etc /opt/app]"},
		{"VOLANT_UNDO_TRACKED", "", "[]"},
		{"VOLANT_UNDO_TRACKED", "etc", "undo_tracked"},
		{"VOLANT_UNDO_TRACKED", "/etc/..", "undo_tracked"},
		{"VOLANT_UNDO_RECIPIENTS", testRecipient + "," + testRecipient, "[/etc] 2"},
		{"VOLANT_UNDO_RECIPIENTS", "AGE-SECRET-KEY-1", "Entry 1 of undo_recipients"},
		{"VOLANT_UNDO_IDENTITY", "missing.key", "undo_identity"},
	} {
		got := "off"
		if tracker, err := NewTracker(testOptions(t, t.TempDir(), map[string]string{tc.name: tc.text})); err != nil {
			got = err.Error()
		} else if s := tracker.Scope("web1", Task{}); s != nil {
			got = fmt.Sprint(s.MaxAge, s.MaxBytes, s.Tracked, len(s.Recipients))
		}
		if !strings.Contains(got, tc.want) {
			t.Errorf("%s=%q gives %q, want %q", tc.name, tc.text, got, tc.want)
		}
	}
}

func TestUnusableIdentity(t *testing.T) {
	for recipients, want := range map[string]string{"": "", testRecipient: "Only the identities of undo_recipients"} {
		dir := t.TempDir()
		opt := testOptions(t, dir, map[string]string{"VOLANT_UNDO_RECIPIENTS": recipients})
		opt.StateDir = filepath.Join(dir, "file")
		if err := os.WriteFile(opt.StateDir, nil, 0o600); err != nil {
			t.Fatal(err)
		}
		var warning string
		opt.Warn = func(format string, args ...any) { warning = fmt.Sprintf(format, args...) }
		tracker, err := NewTracker(opt)
		if err != nil || !strings.Contains(warning, want) || (tracker.Scope("web1", Task{}) == nil) != (recipients == "") {
			t.Errorf("recipients %q: error %v, warning %q; want the warning %q, and undo data only with recipients", recipients, err, warning, want)
		}
		if err := tracker.Unwritable(); (err != nil) != (recipients == "") {
			t.Errorf("recipients %q: Unwritable = %v, want an error only without recipients", recipients, err)
		}
	}
}
