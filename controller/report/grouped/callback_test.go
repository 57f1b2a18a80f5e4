package grouped

import (
	"strings"
	"testing"

	"volant/controller/report/events"
	"volant/internal/py/value"
)

func TestFailedLoopShowsChangedItemsAndEachWarningOnce(t *testing.T) {
	var out strings.Builder
	c := NewCallback(events.NewDisplay(&out, &out, nil), events.Format{}, false)
	task := &events.Task{Loop: true}
	for _, host := range []string{"h1", "h2", "h3"} {
		item := &events.Outcome{Status: events.OK, Value: value.DictOf("changed", true)}
		item.Warnings = []events.Warning{{Msg: "Host '" + host + "' is old."}}
		c.Event(events.Item{Host: host, Task: task, Outcome: item})
		c.Event(events.Result{Host: host, Task: task, Outcome: &events.Outcome{Status: events.Failed, Value: value.DictOf()}})
	}
	c.Flush()
	for _, want := range []string{"[WARNING]", "h[1:3]: HOST is old.", ") (changed)"} {
		if strings.Count(out.String(), want) != 1 {
			t.Errorf("expected %q once, got:\n%s", want, &out)
		}
	}
}
