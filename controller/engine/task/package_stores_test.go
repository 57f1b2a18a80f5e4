package task

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"volant/controller/change/plan"
	"volant/internal/transaction"
)

func TestConcurrentDownloadsAreLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var project plan.Project
		p := NewPackages(project, 2, nil)
		download := &transaction.Request{Changes: []transaction.Change{{Name: "a", New: "1"}}}
		expect := func(name string, r *transaction.Request, admitted bool) func() {
			ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
			defer cancel()
			release, err := p.admitDownload(ctx, r)
			if (err == nil) != admitted {
				t.Fatalf("%s: expected admitted=%t, got %v", name, admitted, err)
			}
			return release
		}

		releaseFirst := expect("first", download, true)
		expect("second", download, true)
		expect("preview", &transaction.Request{}, true)()
		expect("third", download, false)
		releaseFirst()
		expect("third after a release", download, true)
		expect("fourth", download, false)
	})
}
