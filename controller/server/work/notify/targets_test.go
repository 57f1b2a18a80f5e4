package notify

import (
	"net/http"
	"testing"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/setup/settings"
)

// restrict reloads the settings with a list of projects for the target ops.
func (f *fixture) restrict(projects ...string) {
	to, next := f.Settings.Notify["ops"], settings.Defaults()
	to.Projects = projects
	next.Notify = map[string]settings.Notify{"ops": to}
	f.Settings.Replace(next)
}

func TestRestrictedTargetGetsOnlyItsProjects(t *testing.T) {
	f := newFixture(t)
	failure := model.Failure{Project: "infra", Kind: model.FailureFetch, Message: "no route", Since: f.now}
	f.setFailure(failure)
	if got := f.look(); len(got) != 1 {
		t.Fatalf("expected a notification without a restriction, got %q", got)
	}
	f.restrict("shop")
	failure.Message = ""
	f.setFailure(failure)
	f.run(failed, "{}")
	f.expect("")
	if list, err := f.List(t.Context(), 0, 10); err != nil || len(list) != 1 {
		t.Errorf("expected no further delivery, got %d in all, %v", len(list), err)
	}
	if err := f.Test(t.Context(), "ops", "ana"); err != nil {
		t.Fatal(err)
	}
	f.expect("", "Volant test notification|ana sent this test notification to ops.")
	f.restrict("shop", "infra")
	f.run(failed, "{}")
	f.expect("", "infra/site failed|Install <nginx> on web1: no space")
}

func TestRestrictionStopsQueuedDeliveries(t *testing.T) {
	f := newFixture(t)
	f.answer = func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusServiceUnavailable) }
	f.run(failed, "{}")
	f.look()
	f.restrict("shop")
	f.now = f.now.Add(time.Hour)
	f.expect("")
	list, err := f.List(t.Context(), 0, 10)
	if err != nil || len(list) != 1 || len(list[0].Attempts) != 2 {
		t.Fatalf("expected one delivery with two attempts, got %+v, %v", list, err)
	}
	if d := list[0]; d.State != model.DeliveryFailed || d.Attempts[1].Error != "The project may not use this target." {
		t.Errorf("expected the delivery to fail with the reason, got %+v", d)
	}
}
