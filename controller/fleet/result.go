package fleet

import (
	"cmp"
	"errors"
	"fmt"

	"volant/internal/compress"
	"volant/wire"
	"volant/wire/frame"
)

// join adds a piece to an encoded outcome, and decompresses that with the last one.
func (f *Fleet) join(body []byte, m *wire.Result) ([]byte, error) {
	// An agent that keeps to the protocol sends FaultTooLarge instead, which needs some room.
	limit := cmp.Or(f.cfg.MaxResult, wire.MaxResult) + 4096
	if uint64(len(body)+len(m.Data)) > limit {
		return nil, &lostSlot{errors.New("the result exceeds max_result")}
	}
	body = append(body, m.Data...)
	if m.More || !m.Compressed {
		return body, nil
	}
	body, err := compress.Decode(body, int(min(limit, wire.MaxCompressed)))
	if err != nil {
		return nil, &lostSlot{fmt.Errorf("reading a compressed result: %w", err)}
	}
	return body, nil
}

// readable decodes an outcome. If it cannot be decoded, or has neither a result nor a
// fault, a fault that says so replaces it. The sub-task is not sent again for that,
// since it ran.
func (f *Fleet) readable(body []byte) (*wire.Outcome, []byte) {
	var shapes *wire.Shapes
	if f.manyHosts() {
		shapes = &f.shapes
	}
	out := new(wire.Outcome)
	err := out.ParseWith(body, shapes)
	switch {
	case err != nil:
		err = fmt.Errorf("the host's result cannot be read: %w", err)
	case out.Fault == nil && out.Result.Dict == nil:
		err = errors.New("the agent sent neither a result nor an error")
	default:
		return out, body
	}
	out = &wire.Outcome{Fault: &wire.Fault{Code: wire.FaultInternal, Text: err.Error(), Started: true}}
	body, _ = frame.Marshal(out) // cannot fail: a text and two numbers
	return out, body
}
