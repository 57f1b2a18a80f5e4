package runner

import (
	"strings"
	"testing"

	"volant/internal/py/value"
	"volant/wire"
)

func TestUnknownCoreRunsThePythonModule(t *testing.T) {
	rig := newRunnerRig(t, Options{})
	for version, want := range map[string]string{"2.16.20": "native", "2.22.0": "native", "2.99.0": "python (handed back: ansible-core 2.99.0 is newer"} {
		task := rig.task(t, "ping", "", value.DictOf())
		task.Options = wire.Dict{Dict: value.DictOf("version", version)}
		if out := rig.run(t, task); !strings.HasPrefix(out.Path, want) || out.Result.Lookup("ping") != "pong" {
			t.Errorf("with %s: got %s by %q, want pong by %q", version, value.Repr(out.Result.Dict), out.Path, want)
		}
	}
}
