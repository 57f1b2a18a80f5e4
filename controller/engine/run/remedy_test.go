package run

import (
	"testing"

	"volant/controller/project/union"
)

func TestRemedyOfALockedProjectIsToLockAgain(t *testing.T) {
	p := &Project{Lock: "digest"}
	p.modules.Store(union.New(union.Options{Core: &union.Core{Path: t.TempDir()}}))
	const want = "To install the collection acme.tools, add it to requirements.yml and run `volant lock`."
	if got := p.Remedy("No filter named 'acme.tools.f'."); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
