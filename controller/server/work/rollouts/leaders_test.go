package rollouts

import (
	"slices"
	"testing"

	"volant/controller/server/model"
	"volant/controller/server/work/pipeline/waves"
)

func TestDrainedHostPrecedesTheWavesOfPatterns(t *testing.T) {
	r := model.Rollout{Waves: []model.WaveSize{{Approve: "leads"}, {Pattern: "east"}, {Amount: model.Amount{Percent: 100}}}}
	fleet := waves.Fleet{Changed: map[string][]string{"e1": {}, "w1": {}, "w2": {}}, Members: map[string][]string{"east": {"e1"}}, Leaders: []string{"w2"}}
	r.Waves = leadersFirst(r, len(fleet.Leaders))
	stages, err := waves.Split(r, fleet)
	if err != nil || len(stages) != 4 || stages[0].Team != "leads" || !slices.Equal(stages[1].Hosts, fleet.Leaders) {
		t.Errorf("expected the approval, and then a wave of w2, got %+v, %v", stages, err)
	}
}
