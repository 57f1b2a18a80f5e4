package system

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"time"
)

// The IDs of systemd's messages about a unit.
const (
	messageStarting   = "7d4958e842da4a758f6c1cdc7b36dcc5"
	messageStarted    = "39f53479d3a045ac8e11786248231fbf"
	messageFailed     = "d9b373ed55a64feb8242e02dbe79a49c"
	messageRestarting = "5eb03494b6584870a536b337290809b3"
)

// maxStartMessages bounds what is read of the journal for one service.
const maxStartMessages = 1000

// Cause is why a service was started.
type Cause uint8

// Causes of a start.
const (
	ByRequest  Cause = iota // of a user, a script or another unit
	AfterExit               // by systemd, after it exited with 0
	AfterCrash              // by systemd, after it ended with an error
)

// Start is one start of a service.
type Start struct {
	Cause Cause
	At    time.Time // after a crash, the time of the crash
}

// managerMessages returns the journal's matches for what a service's manager says about it.
func managerMessages(name string) []string {
	if OfUser(name) {
		return []string{fmt.Sprint("_UID=", os.Geteuid()), "USER_UNIT=" + UnitFileName(name)}
	}
	return []string{"_PID=1", "UNIT=" + UnitFileName(name)}
}

// Starts returns the latest starts of a service, the oldest first. There are none if this user
// may not read the journal.
func Starts(ctx context.Context, name string) []Start {
	argv := []string{"journalctl", "--quiet", fmt.Sprint("--lines=", maxStartMessages), "--output=json"}
	for _, id := range []string{messageStarting, messageStarted, messageFailed, messageRestarting} {
		argv = append(argv, "MESSAGE_ID="+id)
	}
	out, _ := query(ctx, append(argv, managerMessages(name)...)...) // after an error, no start is known
	return parseStarts(lines(out))
}

func parseStarts(messages []string) (starts []Start) {
	var current string   // the ID of the latest invocation
	var failed time.Time // when that ended with an error
	// The message that announces the first start may have been cut off.
	automatic := len(messages) >= maxStartMessages
	for _, line := range messages {
		var m struct {
			ID     string `json:"MESSAGE_ID"`
			System string `json:"INVOCATION_ID"`
			User   string `json:"USER_INVOCATION_ID"`
			Micros int64  `json:"__REALTIME_TIMESTAMP,string"`
		}
		if json.Unmarshal([]byte(line), &m) != nil {
			continue
		}

		at := time.UnixMicro(m.Micros)
		switch {
		case m.ID == messageFailed:
			failed = at
		case m.ID == messageRestarting && failed.IsZero():
			starts, automatic = append(starts, Start{AfterExit, at}), true
		case m.ID == messageRestarting:
			starts, automatic = append(starts, Start{AfterCrash, failed}), true
			failed = time.Time{}
		case m.System+m.User != current:
			if !automatic {
				starts = append(starts, Start{ByRequest, at})
			}
			current, automatic, failed = m.System+m.User, false, time.Time{}
		}
	}
	return starts
}
