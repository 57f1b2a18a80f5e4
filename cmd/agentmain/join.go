package agentmain

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"volant/bootstrap/enrol"
	"volant/hostagent/home"
	"volant/wire"
	"volant/wire/outbound"
)

// joinCmd is what the command of `volant agent enrol` ends with.
type joinCmd struct {
	homeFlag
	Proof string `help:"Send this file to the server's admit command: UTF-8 text of at most 12 KiB." placeholder:"FILE"`
}

const (
	maxJoin    = 64 << 10
	joinWithin = time.Minute // for the server to answer the agent
)

// Run installs the agent without a port, and waits until the server has let it in.
func (c *joinCmd) Run() error {
	text, err := io.ReadAll(io.LimitReader(os.Stdin, maxJoin))
	if err != nil {
		return fmt.Errorf("reading the server's enrollment data: %w", err)
	}
	var call home.Call
	if err := json.Unmarshal(text, &call); err != nil {
		return fmt.Errorf("reading the server's enrollment data: %w", err)
	}
	if err := call.Check(); err != nil {
		return err
	}
	proof, err := c.readProof()
	if err != nil {
		return err
	}
	h, err := c.home()
	if err != nil {
		return err
	}
	exe, err := (&installCmd{homeFlag: c.homeFlag}).copySelf(h)
	if err != nil {
		return err
	}
	if _, err := h.LoadKey(home.MachineHash()); err != nil { // forgets what a cloned home knows, before the call is added
		return err
	}
	if err := home.ProofFile.Remove(h); err != nil {
		return err
	}
	if proof != "" { // first, because a running agent connects as soon as the call is added
		if err := home.ProofFile.Save(h, call.Relay, proof); err != nil {
			return err
		}
	}
	if err := h.AddCall(call); err != nil {
		return err
	}
	_ = os.Remove(h.Path(home.JoinedFile)) // of an earlier call
	e := home.Enrolment{Local: true, Listen: "none", Restart: true}
	if s := h.Serving(); s != nil && s.Port != 0 { // others reach it, and go on doing so
		e.Listen = s.Listen
	}
	ctx, cancel := context.WithTimeout(context.Background(), enrolTimeout)
	defer cancel()
	for _, k := range call.Controllers {
		e.Controller, e.Name = k.Key, k.Name
		if _, _, err := h.Enrol(ctx, exe, wire.Release(), e); err != nil {
			return err
		}
		e.Restart = false
	}
	for end := time.Now().Add(joinWithin); time.Now().Before(end); time.Sleep(50 * time.Millisecond) {
		if j := h.Joined(call.Relay); j != nil {
			if j.Refused != "" {
				return errors.New("the server rejected this host: " + j.Refused)
			}
			fmt.Printf("This host is enrolled as %s at %s.\n", j.Name, call.Addresses[0])
			return nil
		}
	}
	return fmt.Errorf("the agent is running, but %s has not responded yet; the agent keeps retrying, see %s for details", call.Addresses[0], h.Path("log"))
}

// readProof returns the content of the file that --proof names, or "" without that option.
func (c *joinCmd) readProof() (string, error) {
	if c.Proof == "" {
		return "", nil
	}
	f, err := os.Open(c.Proof)
	if err != nil {
		return "", fmt.Errorf("reading the proof: %w", err)
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, outbound.MaxProof+1))
	if err != nil {
		return "", fmt.Errorf("reading the proof: %w", err)
	}
	if len(text) == 0 {
		return "", fmt.Errorf("the proof in %s is empty", c.Proof)
	}
	return string(text), outbound.CheckProof(string(text))
}

// addCall has the agent call the server of a controller that came over SSH. It reports
// whether the agent has to start again for that.
func addCall(h home.Home, req *enrol.Request) (again bool, err error) {
	if len(req.Call) == 0 {
		return false, nil
	}
	var call home.Call
	if err := json.Unmarshal(req.Call, &call); err != nil {
		return false, fmt.Errorf("reading the server's enrollment data: %w", err)
	}
	call.OverSSH = true
	call.Controllers = []home.Called{{Key: req.Controller, Name: req.Name}}
	if err := h.Open(); err != nil {
		return false, err
	}
	before, err := h.Calls()
	if err != nil {
		return false, err
	}
	return len(before) == 0, h.AddCall(call) // an agent that calls somebody sees the change
}
