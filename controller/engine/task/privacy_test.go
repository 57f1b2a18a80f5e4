package task

import (
	"slices"
	"testing"

	"volant/internal/masking"
	"volant/internal/py/value"
	"volant/wire"
)

// TestSubTaskNamesOnlyItsOwnSecrets expects a sub-task to name only the secrets in its own
// arguments, and to set no_log for the modules that cannot mask them.
func TestSubTaskNamesOnlyItsOwnSecrets(t *testing.T) {
	masker := masking.New()
	masker.Add("hunter2 hunter2", "of another host")
	r := &Runner{}
	r.opt.Masker = masker
	h := &managedHost{item: &item{HostTask: &HostTask{runner: r}}}
	for _, c := range []struct {
		arg   string
		noLog bool
		want  []string
	}{
		{"plain", false, nil},
		{"a hunter2 hunter2 hunter2%20hunter2", false, []string{"hunter2%20hunter2", "hunter2 hunter2"}},
		{"hunter2 hunter2", true, nil},
	} {
		shared := value.DictOf("no_log", c.noLog)
		task := &wire.Task{Args: wire.Dict{Dict: value.DictOf("argv", value.ListOf(c.arg))}, Options: wire.Dict{Dict: shared}}
		h.hideSecrets(task)
		if !slices.Equal(task.Secrets, c.want) || task.Quiet() != c.noLog || task.Options.Bool("no_log") != (c.arg != "plain") || shared.Bool("no_log") != c.noLog {
			t.Errorf("%+v: got the secrets %q and the options %s", c, task.Secrets, value.Repr(task.Options.Dict))
		}
	}
}
