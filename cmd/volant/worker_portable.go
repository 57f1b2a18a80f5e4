//go:build !linux || portable

package main

import (
	"context"
	"errors"

	"volant/controller/cli"
)

var workerMain, releaseMain, jobMain = noAgent, noAgent, noAgent

func noAgent(context.Context, *cli.Process, []string) error {
	return errors.New("the built-in agent requires Linux")
}

func fullName(string) (string, bool) { return "", false }

func ranAsAgent() bool { return false }
