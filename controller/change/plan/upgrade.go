package plan

import "strings"

// Releases up to 0.5.0 stored what an entry leaves out as the last sentences of its Reason. The
// texts here are theirs, and do not change with the messages of this release.

var earlierWithheld = [...]struct {
	sentence string
	withheld Withheld
}{
	{"The details are hidden by no_log.", withheldNoLog},
	{"The content is hidden by `diff: false`.", withheldNoDiff},
	{"The content is hidden because the file is not known to be readable by everyone.", withheldPrivate},
}

// upgrade moves those sentences into the fields of an entry that has just been read.
func (e *Entry) upgrade() {
	if e.Withheld != "" || e.Shortened {
		return
	}
	if before, found := strings.CutSuffix(e.Reason, "The end of a long argument is hidden."); found {
		e.Reason, e.Shortened = strings.TrimSpace(before), true
	}
	for _, earlier := range earlierWithheld {
		if before, after, found := strings.Cut(e.Reason, earlier.sentence); found {
			e.Reason, e.Withheld = strings.TrimSpace(strings.TrimSpace(before)+after), earlier.withheld
			return
		}
	}
}
