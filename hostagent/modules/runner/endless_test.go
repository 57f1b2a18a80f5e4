package runner

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"volant/internal/py/value"
	"volant/internal/testkit/testneed"
	"volant/internal/testkit/testwait"
	"volant/stage"
	"volant/wire"
)

func TestEndlessOutputEndsItsProcesses(t *testing.T) {
	testneed.SystemTier(t)
	const (
		module = "from ansible.module_utils.basic import AnsibleModule\nimport os\nm = AnsibleModule({'line': {}})\n"
		prints = module + "os.system(m.params['line'])\n"
		reads  = module + "m.run_command(['sh', '-c', m.params['line']])\n"
	)
	for name, c := range map[string]struct {
		source, line string
		cold         bool
	}{
		"command":                      {line: "echo $$ >%s; yes; sleep 600"},
		"standard error":               {line: "echo $$ >%s; exec yes >&2"},
		"module":                       {source: prints, line: "echo $$ >%s; yes; sleep 600"},
		"module in a new process":      {source: prints, line: "echo $$ >%s; yes; sleep 600", cold: true},
		"run_command":                  {source: reads, line: "echo $$ >%s; yes; sleep 600"},
		"run_command in a new process": {source: reads, line: "echo $$ >%s; exec yes >&2", cold: true},
	} {
		t.Run(name, func(t *testing.T) {
			rig, file := newRunnerRig(t, Options{}), filepath.Join(t.TempDir(), "pid")
			line := fmt.Sprintf(c.line, file)
			task := rig.task(t, "command", "", value.DictOf("_raw_params", line, "_uses_shell", true))
			if c.source != "" {
				task = rig.task(t, "endless", c.source, value.DictOf("line", line))
			}
			task.NoFastPaths = c.cold
			out, err := rig.r.Run(t.Context(), rig.env, task)
			fault, _ := errors.AsType[*wire.Fault](err)
			switch {
			case fault != nil:
			case err != nil:
				t.Fatal(err)
			case out.Fault != nil:
				fault = out.Fault
			default:
				fault = &wire.Fault{Text: value.Str(out.Result.Lookup("msg"))}
			}
			if !strings.Contains(fault.Text, "larger than max_result") {
				t.Errorf("got %.300q, want the name of the limit", fault.Text)
			}
			text, err := os.ReadFile(file)
			must(t, err)
			pid, err := strconv.Atoi(strings.TrimSpace(string(text)))
			must(t, err)
			testwait.Until(t, "the process to end", func() bool { return stage.ProcessStart(pid) == "" || stage.Zombie(pid) })
		})
	}
}
