package requests

import (
	"slices"
	"testing"

	"volant/controller/report/record"
	"volant/controller/server/model"
)

func TestHostsAndGroupsAreNewUnlessTheReleaseRecordedThem(t *testing.T) {
	recorded := &record.Hosts{Hosts: []string{"a", "b"}, Groups: map[string]string{"web": "0-1", "eu": "1"}}
	names := []string{"a", "asia", "c", "eu", "web"}
	if got, want := missingFrom(recorded, nil, names), []string{"asia", "c"}; !slices.Equal(got, want) {
		t.Errorf("expected %q, got %q", want, got)
	}

	rollback := &model.LaterInventory{Variables: []string{"eu"}}
	if got, want := missingFrom(recorded, rollback, names), []string{"asia", "c", "eu"}; !slices.Equal(got, want) {
		t.Errorf("after a rollback: expected %q, got %q", want, got)
	}
}
