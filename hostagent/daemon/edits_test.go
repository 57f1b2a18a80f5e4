package daemon

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"volant/internal/py/value"
	"volant/wire"
)

func TestOnlyEditsOfTheSameFileWait(t *testing.T) {
	task := func(module, option, file string) *wire.Task {
		return &wire.Task{Module: module, Args: wire.Dict{Dict: value.DictOf(option, file)}}
	}
	check := task("lineinfile", "path", "/etc/hosts")
	check.Check = true

	synctest.Test(t, func(t *testing.T) {
		var locks editLocks
		for _, step := range []struct {
			task  *wire.Task
			waits bool
		}{
			{task("ansible.builtin.lineinfile", "path", "/etc/hosts"), false},
			{task("blockinfile", "dest", "/etc//hosts"), true},
			{task("lineinfile", "path", "/etc/exports"), false},
			{task("stat", "path", "/etc/hosts"), false},
			{check, false},
			{task("known_hosts", "name", "web1"), false},
			{task("known_hosts", "name", "web2"), true},
		} {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			_, err := locks.lock(ctx, step.task)
			cancel()
			if waited := err != nil; waited != step.waits {
				t.Errorf("%s %s: expected waiting to be %t", step.task.Module, value.Str(step.task.Args.Dict), step.waits)
			}
		}
	})
}
