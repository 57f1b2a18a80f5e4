package system

import (
	"fmt"
	"slices"
	"testing"
	"time"
)

func TestStartsHaveTheirCauses(t *testing.T) {
	var messages []string
	for i, m := range [][2]string{
		{messageStarting, "a"},
		{messageStarted, "a"},
		{messageFailed, "a"},
		{messageStarted, "b"}, // it exits with an error when a user restarts it
		{messageRestarting, "b"},
		{messageStarting, "c"},
		{messageFailed, "c"},
		{messageRestarting, "c"},
		{messageStarting, "d"},
		{messageStarted, "d"},
	} {
		messages = append(messages, fmt.Sprintf(`{"MESSAGE_ID":%q,"INVOCATION_ID":%q,"__REALTIME_TIMESTAMP":"%d"}`, m[0], m[1], i))
	}

	at := time.UnixMicro
	want := []Start{{ByRequest, at(0)}, {ByRequest, at(3)}, {AfterExit, at(4)}, {AfterCrash, at(6)}}
	if got := parseStarts(messages); !slices.Equal(got, want) {
		t.Errorf("expected %v, got %v", want, got)
	}
}
