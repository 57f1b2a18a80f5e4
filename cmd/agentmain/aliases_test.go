package agentmain

import (
	"testing"

	"github.com/alecthomas/kong"
)

// Controllers of every release call enroll by its alias.
func TestEnrollAcceptsItsAlias(t *testing.T) {
	for _, name := range []string{"enroll", "enrol"} {
		k, err := kong.New(&cli{})
		if err != nil {
			t.Fatal(err)
		}
		if ctx, err := k.Parse([]string{name, "--home", "dir"}); err != nil || ctx.Command() != "enroll" {
			t.Errorf("%s: want the command enroll, got the error %v", name, err)
		}
	}
}
