package fleet

import (
	"testing"

	"volant/wire"
	"volant/wire/frame"
)

func TestResultIsAnnouncedOnceAndWithinTheLimit(t *testing.T) {
	announcement := &wire.Result{More: true, Size: wire.MaxChunk}
	for name, messages := range map[string][]wire.Message{
		"twice":           {announcement, announcement},
		"after its start": {&wire.Result{More: true, Data: []byte{0}}, announcement},
		"as its end":      {&wire.Result{Size: wire.MaxChunk}},
		"too large":       {&wire.Result{More: true, Size: 2 * wire.MaxResult}},
	} {
		agent := &liar{say: func(w *frame.Writer, _ *wire.Task) error { return w.Send(messages...) }}
		_, err := agent.link(t).Run(t.Context(), &Request{Task: wire.Task{Module: "ping"}})
		if err == nil {
			t.Errorf("%s: the result was accepted", name)
		}
	}
}
