package bootstrap

import (
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
)

// fixedAgent is a program that is sent as the agent.
type fixedAgent string

func (fixedAgent) Version() string { return testVersion }

func (a fixedAgent) Open(string) (Binary, error) {
	z, d, err := Pack([]byte(a), testVersion, 1)
	return Binary{Gzip: z, Size: d.Size, SHA256: d.SHA256}, err
}

// TestLastingFailureLeavesNoFiles runs the probe in a local shell. A host that gets no agent keeps no files.
func TestLastingFailureLeavesNoFiles(t *testing.T) {
	const shell = "#!/bin/sh\n"
	for name, tc := range map[string]struct {
		agent    fixedAgent
		programs map[string]string
		kind     Kind
		text     string
	}{
		"FreeBSD":             {shell, map[string]string{"uname": `[ "$1" = -s ] && echo FreeBSD || echo ` + runtime.GOARCH}, KindArch, "it runs FreeBSD"},
		"no room":             {shell, map[string]string{"df": "echo tmpfs 100 90 10 90% /"}, KindDiskFull, "10 KiB are free"},
		"quota":               {shell, map[string]string{"gzip": "echo gzip: Disk quota exceeded >&2; exit 1"}, KindDiskFull, "quota exceeded"},
		"exec format":         {"\x7fELF\x00\x00\x00\x00", nil, KindExec, "exit status 126"},
		"illegal instruction": {shell + "kill -ILL $$", nil, KindExec, "exit status 132"},
		"killed":              {shell + "kill -KILL $$", nil, KindStart, "exit status 137"},
	} {
		t.Run(name, func(t *testing.T) {
			home, bin := t.TempDir(), t.TempDir()
			for program, text := range tc.programs {
				if err := os.WriteFile(filepath.Join(bin, program), []byte(shell+text+"\n"), 0o755); err != nil { //nolint:gosec // a program
					t.Fatal(err)
				}
			}
			c := dial(t, Options{Host: "h", Command: []string{
				"env", "-C", bin, "PATH=" + bin + ":" + os.Getenv("PATH"), "VOLANT_AGENT_HOME=" + home + "/.local/share/volant-agent", "/bin/sh", "-c",
			}})
			_, err := c.EnsureAgent(t.Context(), tc.agent, Enrolment{Controller: make([]byte, 32)})
			if e, ok := errors.AsType[*Error](err); !ok || e.Kind != tc.kind || !strings.Contains(e.Msg, tc.text) {
				t.Errorf("got %#v, want kind %s with %q", err, tc.kind, tc.text)
			}
			if left, err := os.ReadDir(home); err != nil || len(left) > 0 {
				t.Errorf("want an empty home, got %v, %v", left, err)
			}
		})
	}
}
