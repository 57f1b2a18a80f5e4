package converge

import (
	"slices"
	"testing"
)

func TestOrderFromTwoCommitsMayHaveACycle(t *testing.T) {
	f := Facts{Others: map[string]Other{"lb": {After: []string{"web"}}, "web": {After: []string{"base", "lb"}}}}
	if got := f.earlierJobs("lb", nil); !slices.Equal(got, []string{"base", "web"}) {
		t.Errorf("expected base and web, got %v", got)
	}
}
