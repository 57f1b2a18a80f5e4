package agentcmd

import "testing"

func TestConfigureRefusesToAddAndRemoveOneGroup(t *testing.T) {
	o := &agentOptions{}
	o.Action = "configure"
	o.Group = []string{"web"}
	o.RemoveGroup = []string{"db"}
	if err := checkEnrolOptions(o); err != nil {
		t.Errorf("expected different groups to be accepted, got %v", err)
	}
	o.RemoveGroup = []string{"db", "web"}
	if checkEnrolOptions(o) == nil {
		t.Error("expected an error for a group that is both added and removed")
	}
}
