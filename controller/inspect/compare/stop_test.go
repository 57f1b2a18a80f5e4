package compare

import (
	"slices"
	"testing"

	"volant/controller/inspect/compare/evidence"
	"volant/internal/py/value"
)

func TestTasksThatOnlyOneEngineMayReachAreNotTheSame(t *testing.T) {
	uncertain := []any{"reads", value.ListOf(value.ListOf("", "ansible_check_mode", evidence.Condition))}
	for name, c := range map[string]struct {
		record, keywords            []any // of a command that check mode skips
		testsResult, differs, stops bool
	}{
		"an equal command":       {},
		"a different command":    {differs: true, stops: true},
		"a test of its result":   {testsResult: true, stops: true},
		"an ignored failure":     {testsResult: true, keywords: []any{"ignore_errors", true}},
		"an uncertain condition": {record: uncertain, stops: true},
		"a rescue section":       {record: []any{"rescuable", true}, stops: true},
		"a handler":              {keywords: []any{"notify", value.Strings("restart"), "ignore_errors", true}, stops: true},
	} {
		records := func(argument bool) []*value.Dict {
			command, otherHost := printed(1, "command", "cmd", argument), printed(3, "task")
			command.Update(value.DictOf("action", "command", "result", value.DictOf("skipped", true)))
			command.Update(value.DictOf(c.record...))
			dict(dict(element(command.Lookup("calls"), 0)).Lookup("keywords")).Update(value.DictOf(c.keywords...))
			otherHost.Set("host", "web2")
			return []*value.Dict{command, printed(2, "task"), otherHost}
		}
		in := inputOf(t, nil, records(false), records(c.differs))
		in.Outline = &Outline{tasks: []*outlineTask{{record: *in.Volant.records[0], testsResult: c.testsResult}}}
		r := Compare(in)
		wantSame, wantPartly := 2, 0
		if c.stops {
			wantSame, wantPartly = 0, 2
		}
		listed := slices.ContainsFunc(r.NotCompared, func(gap Gap) bool { return gap.Reason == reasonMayStop.String() })
		if r.Tasks.Same != wantSame || r.Tasks.PartlySame != wantPartly || listed != c.stops || len(r.Errors) > 0 {
			t.Errorf("%s: expected %d tasks that are the same, %d in part and no error, got:\n%s", name, wantSame, wantPartly, textOf(t, r))
		}
	}
}
