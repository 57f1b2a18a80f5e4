package plan

import (
	"testing"

	"volant/controller/project/lang/playbook"
	"volant/internal/py/value"
)

func TestModuleLineHasTheSubjectAndNoOtherValue(t *testing.T) {
	for want, args := range map[string]*value.Dict{
		"":                                       value.DictOf("value", "s3cret", "user", value.DictOf("pin", "s3cret")),
		"db name=a,b state=absent":               value.DictOf("state", "absent", "pin", "s3cret", "name", value.ListOf("a", "b")),
		"db query=(drop user 'old'@'localhost')": value.DictOf("query", "drop user 'old'@'localhost'"),
		"db query=(update t set a='...', b='...')": value.DictOf("query", `update t set a='s3\'cret', b="s3cret"`),
		"db query=(drop user a; select '...')":     value.DictOf("query", value.ListOf("drop user a", "select $x$s3cret$x$")),
	} {
		it := &Item{Task: &playbook.Task{}, Module: "community.lab.db", Args: args}
		if got := it.ModuleLine(); got != want {
			t.Errorf("expected %q, got %q", want, got)
		}
	}
}
