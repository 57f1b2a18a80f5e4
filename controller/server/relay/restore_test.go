package relay

import (
	"testing"
	"time"

	"volant/controller/server/model"
)

func TestLinksFromBeforeARestoreWaitForTheirJobs(t *testing.T) {
	restored := time.Unix(1000, 0)
	unconfirmed := model.Failure{Project: "shop", Job: "web", Kind: model.FailureRestore, Since: restored}
	for name, c := range map[string]struct {
		link  model.Enrollment
		waits bool
	}{
		"for any project":     {model.Enrollment{}, true},
		"for its project":     {model.Enrollment{Project: "shop"}, true},
		"for the job":         {model.Enrollment{Jobs: []string{"shop/base", "shop/web"}}, true},
		"for another job":     {model.Enrollment{Project: "shop", Jobs: []string{"shop/db"}}, false},
		"for another project": {model.Enrollment{Project: "infra"}, false},
		"created afterward":   {model.Enrollment{Created: restored.Add(time.Second)}, false},
	} {
		if got := c.link.WaitsFor(unconfirmed); got != c.waits {
			t.Errorf("a link %s: waits = %t, want %t", name, got, c.waits)
		}
	}
}
