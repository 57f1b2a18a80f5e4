package services

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"volant/hostagent/modules/native"
)

// TestStartIsRetriedWhileRateLimited: a start is tried again while systemd refuses it, and only then.
func TestStartIsRetriedWhileRateLimited(t *testing.T) {
	const hit = "Result=start-limit-hit\nStartLimitBurst=5\nStartLimitIntervalUSec="
	for _, c := range []struct {
		name, show string
		refused    time.Duration // for how long each start fails
		tries      int
		warning    string
	}{
		{"allowed", "", 0, 1, ""},
		{"refused for a while", hit + "10s", 4 * time.Second, 5, "refused to start web more than 5 times in 10s. It was started after a wait of 4 seconds"},
		{"broken all the time", hit + "10s", time.Hour, 13, ""},
		{"another failure", "Result=exit-code\nStartLimitBurst=5\nStartLimitIntervalUSec=10s", time.Hour, 1, ""},
		{"a long limit", hit + "1h", time.Hour, 1, ""},
		{"no end", hit + "infinity", time.Hour, 1, ""},
		{"a limit in two units", hit + "1min 30s", 89 * time.Second, 90, "in 1min 30s"},
		{"no answer", "", time.Hour, 1, ""},
	} {
		synctest.Test(t, func(t *testing.T) {
			begin, tries := time.Now(), 0
			env := new(native.Env)
			err := WhenAllowed(t.Context(), env, "web", func(words ...string) (*native.Ran, error) {
				if words[0] != "show" || words[len(words)-1] != "web" {
					t.Errorf("%s: systemctl %q", c.name, words)
				}
				return &native.Ran{Stdout: []byte(c.show)}, nil
			}, func() (bool, error) {
				tries++
				return time.Since(begin) < c.refused, nil
			})
			warned := strings.Join(env.Warnings, "\n")
			if err != nil || tries != c.tries || !strings.Contains(warned, c.warning) || c.warning == "" && warned != "" {
				t.Errorf("%s: %v, %d starts, warning %q", c.name, err, tries, warned)
			}
		})
	}
	stop := errors.New("stop")
	if err := WhenAllowed(t.Context(), new(native.Env), "web", nil, func() (bool, error) { return true, stop }); !errors.Is(err, stop) {
		t.Error(err)
	}
}
