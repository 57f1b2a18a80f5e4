package health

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
		check.StoppedByUser = func(*Expected) bool { return true }
		if failures, err := check.Run(t.Context()); err != nil || len(failures) > 0 {
			t.Errorf("expected no failure, got %v (%v)", failures, err)
		}
	})
}
