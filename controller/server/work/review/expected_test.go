package review_test

import (
	"errors"
	"testing"

	"volant/controller/server/model"
	"volant/controller/server/work/review"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/worktest"
)

func TestApproverSeesOnlyACheckOfTheSameRun(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		r, _ := worktest.NewVersioned(t, "approve: leads")
		ben := worktest.As(t, "ben")
		r.RunWith(t, worktest.CheckOnly, "..")
		q := worktest.Ask(r.Ana, t, r.Server, model.Options{Answers: map[string]string{"version": "2"}})
		expected := func() *review.Expected {
			t.Helper()
			e, err := r.Reviews.Expected(ben, q)
			must(t, err)
			return e
		}
		if e := expected(); e.Prediction != nil || !e.MayRequest {
			t.Fatalf("expected Preview in place of the check with other values, got %+v", e.Preview)
		}
		_, err := r.Reviews.RequestPreview(worktest.As(t, "carla"), q.ID)
		worktest.ExpectRefusal(t, err, "you may not preview it")

		check, err := r.Reviews.RequestPreview(ben, q.ID)
		must(t, err)
		r.EndWith(t, check, "C.", "1")
		r.RunWith(t, worktest.CheckOnly, "..")
		e := expected()
		if e.Prediction == nil || e.Prediction.ChangedHosts() != 2 {
			t.Fatalf("expected two hosts to change, got %+v", e.Preview)
		}

		other, err := r.Requests.Previews().OfOptions(ben, "infra", "site", model.Options{})
		must(t, err)
		if err := r.Reviews.Approve(ben, q.ID, q.Digest(), other.Shown); !errors.As(err, new(*model.PreviewError)) {
			t.Errorf("expected an approval after another preview to be refused, got %v", err)
		}
		must(t, r.Reviews.Approve(ben, q.ID, q.Digest(), e.Shown))
		r.Expect(t, q.ID, model.RequestQueued, "")
	})
}
