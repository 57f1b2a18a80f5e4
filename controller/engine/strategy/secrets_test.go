package strategy_test

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"

	"volant/controller/engine/strategy"
	"volant/controller/report/events"
	"volant/internal/masking"
	"volant/internal/py/value"
	"volant/wire"
)

func registering(texts ...string) *value.Dict {
	return value.DictOf("changed", false, "data", texts[0], masking.ResultKey, value.Strings(texts...))
}

func TestHostCannotBlankJSONLines(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &scripted{answer: func(_ context.Context, host string, _ *wire.Task) (*value.Dict, error) {
			if host == "evil" {
				return registering("pw1", `"`, "0", "ok", "good", "ping", "changed", "unreachable"), nil
			}
			return value.DictOf("changed", true, "data", "ok 0"), nil
		}}
		var lines strings.Builder
		m := masking.New()
		_, out, err := run(t.Context(), t, "evil\ngood\n", pings, s, func(o *strategy.Options) {
			o.Masker, o.CoreVersion = m, "2.22.0"
			o.Bus.Add(events.MaskedData(m, events.NewJSONL(&lines)))
		})
		if err != nil || strings.Contains(out+lines.String(), "pw1") {
			t.Fatalf("got the error %v, want none and no secret in\n%s%s", err, out, &lines)
		}
		for _, want := range []string{
			`"host": "evil", "task": "ping"`, `"result": {"changed": false, "data": "$REDACTED$"}`, `"result": {"changed": true, "data": "ok 0"}`,
			`"good": {"ok": 2, "changed": 2, "unreachable": 0, "failed": 0`,
		} {
			if !strings.Contains(lines.String(), want) {
				t.Errorf("want %s in\n%s", want, &lines)
			}
		}
	})
}

func TestResultWithTooLongSecretIsRefused(t *testing.T) {
	s := &scripted{answer: func(context.Context, string, *wire.Task) (*value.Dict, error) {
		return registering(strings.Repeat("hunter2", 10_000)), nil
	}}
	code, out, _ := run(t.Context(), t, "h1\n", pings, s, func(o *strategy.Options) { o.Masker, o.CoreVersion = masking.New(), "2.22.0" })
	if code != strategy.CodeFailed || !strings.Contains(out, "its result was discarded") || strings.Contains(out, "hunter2") {
		t.Errorf("got the code %d, want a failed task without the secret:\n%.2000s", code, out)
	}
}
