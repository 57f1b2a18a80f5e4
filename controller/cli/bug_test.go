package cli

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"

	"volant/controller/engine/run"
	"volant/controller/project/usererr"
)

func TestPanicIsOneLine(t *testing.T) {
	for _, tt := range []struct {
		name  string
		args  []string
		stack bool
	}{
		{"quiet", []string{"site.yml"}, false},
		{"verbose", []string{"-vv", "site.yml"}, false},
		{"every detail", []string{"-vvv", "site.yml"}, true},
		{"every detail, apart", []string{"-v", "--verbose", "-v"}, true},
		{"not an option", []string{"--", "-vvv"}, false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			var out bytes.Buffer
			p := &Process{Stdin: os.Stdin, Stdout: &out, Stderr: &out, Args: tt.args}
			err := Guarded(func() error {
				var none []string
				return errors.New(none[len(tt.args)])
			})
			if code := p.Finish(context.Background(), fmt.Errorf("wrapped: %w", err)); code != run.CodeUnexpected {
				t.Errorf("exit %d", code)
			}
			if got := strings.Contains(out.String(), "goroutine"); got != tt.stack {
				t.Errorf("stack shown: %v\n%s", got, out.String())
			}
			if !strings.Contains(out.String(), "index out of range") || !strings.Contains(out.String(), "report it") {
				t.Errorf("said %q", out.String())
			}
		})
	}
	if b := new(usererr.Bug); errors.As(Guarded(func() error { return nil }), &b) {
		t.Error("a bug without a panic")
	}
}
