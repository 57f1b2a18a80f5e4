package agentmain

import (
	"context"
	"crypto/ed25519"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"volant/bootstrap/enrol"
	"volant/hostagent/home"
	"volant/hostagent/limits"
	"volant/hostagent/proc"
	"volant/internal/atomicfile"
	"volant/wire"
)

type installCmd struct {
	homeFlag
	limitFlags
	Controller string `required:"" help:"The controller's public key, in base64." placeholder:"KEY"`
	Name       string `help:"Name of the controller." placeholder:"NAME"`
	Port       int    `help:"UDP port to bind." placeholder:"N"`
	Listen     string `help:"Address to bind." placeholder:"ADDR"`
	Restart    bool   `hidden:"" help:"Replace the agent that serves, whatever it is."`
	Trial      bool   `hidden:"" help:"Keep the installed program until confirm-upgrade, and apply the limits."`
}

// Run implements the command: for images and configuration management, where
// no bootstrap over SSH puts the agent in place. It prints the same reply.
func (c *installCmd) Run() error {
	key, err := base64.StdEncoding.DecodeString(c.Controller)
	if err != nil || len(key) != ed25519.PublicKeySize {
		return errors.New("--controller is not a base64 Ed25519 public key")
	}
	if c.Trial && c.Home == "" {
		c.Home = stagingHome()
	}
	h, err := c.home()
	if err != nil {
		return err
	}

	e := home.Enrolment{Controller: key, Name: c.Name, Port: c.Port, Listen: c.Listen, Restart: c.Restart, Local: true}
	var exe string
	if c.Trial {
		e.Limits = new(limits.Limits(c.limitFlags))
		if s := h.Serving(); s != nil && s.Version != wire.Release() {
			e.Restart = true // its file may have been replaced since it started
		}
		exe, err = programForTrial(h)
	} else {
		exe, err = copySelf(h, Name)
	}
	if err != nil {
		return err
	}

	ctx, cancel := context.WithTimeout(context.Background(), enrolTimeout)
	defer cancel()
	s, started, err := h.Enrol(ctx, exe, wire.Release(), e)
	if err != nil {
		return err
	}
	rep := replyOf(h, s, started)
	rep.Trial = h.Upgrade().Trial(s)
	return enrol.WriteReply(os.Stdout, rep)
}

// programForTrial returns the installed program if it equals this executable, so that its agent
// keeps running. Otherwise it puts a copy next to that program.
func programForTrial(h home.Home) (string, error) {
	installed, err := filepath.EvalSymlinks(h.Path("bin/" + Name))
	if err != nil {
		return "", fmt.Errorf("finding the installed agent: %w", err)
	}
	digest, err := ownDigest()
	if err != nil {
		return "", err
	}
	if old, err := programDigest(installed); err == nil && old == digest {
		return installed, nil
	}
	return copySelf(h, Name+"-"+digest[:16])
}

// stagingHome returns the home of the agent that has staged this executable for a sub-task, or "".
func stagingHome() string {
	exe, _ := proc.Executable() // copySelf reports the error
	for dir := filepath.Dir(exe); dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if filepath.Base(dir) == "staging" {
			return filepath.Dir(dir)
		}
	}
	return ""
}

// copySelf puts this executable into the home's bin directory, and returns its path there, as the
// kernel names it.
func copySelf(h home.Home, name string) (string, error) {
	if err := h.Open(); err != nil {
		return "", err
	}
	exe, err := proc.Executable()
	if err != nil {
		return "", fmt.Errorf("locating the executable: %w", err)
	}
	bin := filepath.Join(string(h), "bin")
	to := filepath.Join(bin, name)
	if real, err := filepath.EvalSymlinks(to); err == nil && real == exe {
		return exe, nil
	}
	if err := os.MkdirAll(bin, 0o755); err != nil {
		return "", fmt.Errorf("installing: %w", err)
	}
	in, err := os.Open(exe)
	if err != nil {
		return "", fmt.Errorf("installing: %w", err)
	}
	defer in.Close() //nolint:errcheck // nothing was written
	err = atomicfile.ReplaceWith(to, 0o755, func(f *os.File) error {
		_, err := io.Copy(f, in)
		return err
	})
	if err != nil {
		return "", fmt.Errorf("installing: %w", err)
	}
	return filepath.EvalSymlinks(to)
}

type confirmCmd struct {
	homeFlag
	PID int `name:"pid" required:"" help:"The agent that was started for the trial."`
}

// Run implements the command. A controller runs it as a sub-task, which shows that the agent works.
func (c *confirmCmd) Run() error {
	h, err := c.home()
	if err != nil {
		return err
	}
	exe, err := proc.Executable()
	if err != nil {
		return fmt.Errorf("locating the executable: %w", err)
	}
	return h.Upgrade().Confirm(context.Background(), exe, c.PID)
}

type startCmd struct {
	homeFlag
}

// Run implements the command.
func (c *startCmd) Run() error {
	h, err := c.home()
	if err != nil {
		return err
	}
	return h.Start(context.Background())
}

type stopCmd struct {
	homeFlag
}

// Run implements the command.
func (c *stopCmd) Run() error {
	h, err := c.home()
	if err != nil {
		return err
	}
	s := h.Serving()
	switch {
	case s == nil:
		return nil
	case s.Unit != "":
		return errors.New("the agent runs in a systemd unit; stop it with systemctl")
	}
	return h.Stop(context.Background(), s)
}
