package baseline

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"volant/hostagent/undo/system"
)

func TestStopIsTheUsersOnlyIfTheUndoCannotHaveCausedIt(t *testing.T) {
	since := time.Now()
	stoppedAt := since.Add(time.Minute)
	down := func(name string, unit system.Unit) status {
		return status{Name: name, Condition: system.ServiceStopped, Unit: unit}
	}
	needs := func(name string) system.Unit { return system.Unit{Needs: []string{name}} }
	units := []status{
		{Name: "db", Condition: system.ServiceUp},
		{Name: "touched", Condition: system.ServiceUp},
		{Name: "back", Condition: system.ServiceUp, Unit: system.Unit{Started: stoppedAt.Add(time.Second)}},
		down("exited", system.Unit{}),
		down("alone", needs("db")),
		down("with alone", needs("alone")),
		down("with touched", needs("touched")),
		down("indirectly", needs("with touched")),
		down("with exited", needs("exited")),
		down("with back", needs("back")),
		down("part", system.Unit{Follows: []string{"touched"}}),
		down("rival", system.Unit{Conflicts: []string{"touched"}}),
	}
	stops := Stops{
		Since:   since,
		Touched: func(name string) bool { return name == "touched" },
		Read:    func(context.Context, []string) ([]status, error) { return units, nil },
		LastJob: func(_ context.Context, name string) (string, time.Time) {
			if name == "exited" || Find(units, name).Up() {
				return "start", stoppedAt
			}
			return "stop", stoppedAt
		},
	}

	for _, unit := range units {
		want := unit.Name == "alone" || unit.Name == "with alone"
		if stops.ByUser(t.Context(), unit.Name) != want {
			t.Errorf("%s: expected %t", unit.Name, want)
		}
	}
}

func TestServiceThatAUserStoppedPassesTheCheck(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		check := Check{Expected: []Expected{{ServiceStatus: listening(80), Worked: true}}, Settle: Settle, Patience: Patience}
		check.Read = func(context.Context) ([]status, []system.Port, error) {
			return []status{in(system.ServiceStopped)}, nil, nil
		}
		check.EndedUnrelated = func(*Expected) bool { return true }
		if failures, err := check.Run(t.Context()); err != nil || len(failures) > 0 {
			t.Errorf("expected no failure, got %v (%v)", failures, err)
		}
	})
}

func TestOnlyAnUnrelatedJobCountsAsFinished(t *testing.T) {
	for name, c := range map[string]struct {
		before   status
		unit     system.Unit
		lastJob  string
		finished bool
	}{
		"job":                   {listening(), system.Unit{Finished: true, Needs: []string{"db"}}, "start", true},
		"job without a journal": {listening(40000), system.Unit{Finished: true}, "", true},
		"server":                {listening(80), system.Unit{Finished: true}, "start", false},
		"daemon":                {listening(), system.Unit{}, "start", false},
		"stopped":               {listening(), system.Unit{Finished: true}, "stop", false},
		"needs a touched unit":  {listening(), system.Unit{Finished: true, Needs: []string{"touched"}}, "start", false},
	} {
		stops := Stops{
			Touched: func(name string) bool { return name == "touched" },
			Read:    func(context.Context, []string) ([]status, error) { return []status{{Name: "app", Unit: c.unit}}, nil },
			LastJob: func(context.Context, string) (string, time.Time) { return c.lastJob, time.Now() },
		}
		if stops.Finished(t.Context(), &Expected{ServiceStatus: c.before}) != c.finished {
			t.Errorf("%s: expected %t", name, c.finished)
		}
	}
}
