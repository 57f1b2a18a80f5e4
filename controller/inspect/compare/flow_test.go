package compare

import (
	"errors"
	"slices"
	"testing"

	"volant/controller/inspect/compare/evidence"
	"volant/internal/py/value"
)

func TestUnknownValueExplainsOnlyTheTasksThatItLeadsTo(t *testing.T) {
	with := func(d *value.Dict, pairs ...any) *value.Dict {
		d.Update(value.DictOf(pairs...))
		return d
	}
	task := func(line int, pairs ...any) *value.Dict { return with(printed(line, "task"), pairs...) }
	// uncertain is the task of line 1, which has read ansible_check_mode.
	uncertain := func(file string, pairs ...any) *value.Dict {
		reads := value.ListOf(value.ListOf("", "ansible_check_mode", evidence.Arguments))
		return with(with(printed(1, "uncertain", "file", file), "reads", reads), pairs...)
	}
	include := func(file string) *value.Dict { return uncertain(file, "action", "include_tasks") }
	included := func(line int) *value.Dict { return task(line, "includes", value.Strings("/project/site.yml:1")) }
	changed := func(pairs ...any) *value.Dict {
		return with(uncertain("", pairs...), "result", value.DictOf("changed", true))
	}
	notifying := func(d *value.Dict) *value.Dict {
		dict(dict(element(d.Lookup("calls"), 0)).Lookup("keywords")).Set("notify", value.Strings("restart"))
		return d
	}
	type records = []*value.Dict
	for name, c := range map[string]struct {
		ansible, volant records
		different       []int
	}{
		"a later task": {records{uncertain(""), task(2), task(3)}, records{changed(), task(2), task(4)}, []int{3, 4}},
		"another host": {records{uncertain(""), task(3, "host", "web2")}, records{changed()}, []int{3}},
		"an include": {
			records{include("a"), task(10), task(11), task(12), task(2), task(3)},
			records{include("b"), included(11), included(13), task(2)},
			[]int{3},
		},
		"a rescue section": {
			records{uncertain(""), task(2), task(3), task(4), task(5)},
			records{changed("rescuable", true), task(2, "rescuable", true), task(4)},
			[]int{5},
		},
		"handlers": {
			records{notifying(uncertain("")), task(2), task(3, "play", "next")},
			records{notifying(changed()), task(2), task(8, "is_handler", true), task(3, "play", "next"), task(9, "is_handler", true)},
			[]int{9},
		},
		"repetitions": {
			records{include("a"), task(2), task(10)},
			records{include("b"), included(10), task(2), task(10)},
			nil,
		},
		"group_by": {
			records{uncertain("a", "action", "group_by"), task(2), task(3, "host", "web2")},
			records{uncertain("b", "action", "group_by"), task(2)},
			nil,
		},
	} {
		var different []int
		for _, d := range Compare(inputOf(t, nil, c.ansible, c.volant)).Differences {
			different = append(different, d.Line)
		}
		if !slices.Equal(different, c.different) {
			t.Errorf("%s: expected differences in the lines %v, got %v", name, c.different, different)
		}
	}
}

func TestAnErrorExplainsOnlyTheTasksAfterIt(t *testing.T) {
	tasks := func(lines ...int) (records []*value.Dict) {
		for _, line := range lines {
			records = append(records, printed(line, "task"))
		}
		return records
	}
	in := inputOf(t, nil, tasks(1, 2, 4, 5), tasks(1, 3, 4, 6))
	in.Ansible.Err, in.Volant.Err = errors.New("ended"), errors.New("ended")
	r := Compare(in)
	var different, notCompared []int
	for _, d := range r.Differences {
		different = append(different, d.Line)
	}
	for _, gap := range r.NotCompared {
		notCompared = append(notCompared, gap.Line)
	}
	if !slices.Equal(different, []int{2, 3}) || !slices.Equal(notCompared, []int{4, 5, 6}) {
		t.Errorf("expected that the lines 2 and 3 differ, and 4 to 6 are not compared, got %v and %v", different, notCompared)
	}
}

func TestIntendedDifferencesAreNotTheSame(t *testing.T) {
	for name, reason := range intendedReasons {
		volant := printed(1, "task")
		dict(element(volant.Lookup("calls"), 0)).Set("intended", name)
		r := Compare(inputOf(t, nil, []*value.Dict{printed(1, "task")}, []*value.Dict{volant}))
		if len(r.NotCompared) != 1 || r.NotCompared[0].Reason != reason.String() {
			t.Errorf("%s: expected a task that is not compared, got %+v", name, r.NotCompared)
		}
	}
}
