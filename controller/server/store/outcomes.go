package store

import (
	"bytes"
	"strconv"
)

// packOutcomes run-length encodes the column runs.states: "12.c3." is twelve, one and three.
func packOutcomes(outcomes []byte) string {
	var packed []byte
	for i := 0; i < len(outcomes); {
		n := 1
		for i+n < len(outcomes) && outcomes[i+n] == outcomes[i] {
			n++
		}
		if n > 1 {
			packed = strconv.AppendInt(packed, int64(n), 10)
		}
		packed = append(packed, outcomes[i])
		i += n
	}
	return string(packed)
}

// maxOutcomes bounds what a damaged row can make unpackOutcomes allocate.
const maxOutcomes = 1 << 20

func unpackOutcomes(packed string) (outcomes []byte) {
	n := 0
	for _, c := range []byte(packed) {
		if c >= '0' && c <= '9' {
			n = min(10*n+int(c-'0'), maxOutcomes-len(outcomes))
			continue
		}
		outcomes = append(outcomes, bytes.Repeat([]byte{c}, max(n, 1))...)
		n = 0
	}
	return outcomes
}
