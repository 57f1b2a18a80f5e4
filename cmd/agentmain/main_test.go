package agentmain

import (
	"os"
	"os/exec"
	"slices"
	"testing"
)

func TestCommandLineErrorIsOneLine(t *testing.T) {
	if i := slices.Index(os.Args, "--"); i >= 0 { // the process that is started below
		Main(os.Args[i+1:], Options{})
		return
	}
	for arg, want := range map[string]string{
		"--bogus": "volant-agent: error: unknown flag --bogus; see volant-agent --help\n",
		"statsu":  "volant-agent: error: unexpected argument statsu, did you mean \"status\"?\n",
	} {
		cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$", "--", arg)
		out, err := cmd.CombinedOutput()
		if string(out) != want || cmd.ProcessState.ExitCode() != 80 {
			t.Errorf("%s: want exit code 80 and %q, got %v and %q", arg, want, err, out)
		}
	}
}
