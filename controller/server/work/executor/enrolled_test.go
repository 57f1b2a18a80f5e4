package executor_test

import (
	"slices"
	"testing"

	"volant/controller/server/setup/settings"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/worktest"
)

func TestProjectWithAccessGetsOnlyItsEnrolledHosts(t *testing.T) {
	storetest.Simulate(t, func(t *testing.T) {
		for want, access := range map[string]*settings.Access{"/enrolled.yml": nil, "/enrolled.d/infra.yml": {}} {
			e, _, _ := worktest.New(t, settings.Project{Path: t.TempDir(), Access: access})
			if got := e.Executor.EnrolledArgs("infra"); !slices.Equal(got, []string{"--inventory", e.Dir + want}) {
				t.Errorf("options with access %v: %q, want only %s", access, got, want)
			}
		}
	})
}
