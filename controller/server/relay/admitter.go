package relay

import (
	"cmp"
	"context"
	"crypto/ed25519"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/storage/store"
	"volant/controller/server/work/executor"
	"volant/wire/outbound"
)

const (
	admitWithin  = 5 * time.Second
	maxAdmitting = 8 // commands at a time
	maxAdmission = 16 << 10
	maxIdentity  = 500
	// An address may have maxRejections for one link in each rejectionWindow.
	maxRejections   = 10
	rejectionWindow = 10 * time.Second
)

// Admitter runs relay.admit of server.yml, which verifies the proofs of hosts.
type Admitter struct {
	program executor.Program
	log     *slog.Logger
	running chan struct{}

	rejections counter
}

// NewAdmitter returns an Admitter for a program with its arguments, or nil if there is none.
func NewAdmitter(command []string, dir string, env []string, log *slog.Logger) *Admitter {
	if len(command) == 0 {
		return nil
	}
	return &Admitter{program: executor.Program{Words: command, Dir: dir, Env: env}, log: log, running: make(chan struct{}, maxAdmitting)}
}

// admissionRequest is the standard input of the command.
type admissionRequest struct {
	Proof   string `json:"proof"`
	Name    string `json:"name"`
	Agent   []byte `json:"agent_key"`
	Address string `json:"address"`
	Link    struct {
		ID      int64    `json:"id"`
		Project string   `json:"project"`
		Groups  []string `json:"groups"`
		Jobs    []string `json:"jobs"`
		Names   []string `json:"names"`
	} `json:"link"`
}

// admission is the standard output of the command.
type admission struct {
	Identity string   `json:"identity"`
	Name     string   `json:"name"`
	Groups   []string `json:"groups"`
}

// ask returns the command's result for a host, if the host may have it. ad may be nil.
func (ad *Admitter) ask(ctx context.Context, db store.Reader, a *arrival, link *model.Enrollment) (*admission, error) {
	switch {
	case ad == nil:
		return nil, postpone("the enrollment link requires a proof, but this server has no relay.admit")
	case a.hello.Proof == "" || len(a.hello.Proof) > outbound.MaxProof:
		return nil, refuse("the enrollment link requires a proof of at most %d bytes; see volant-agent join --proof", outbound.MaxProof)
	}
	select {
	case ad.running <- struct{}{}:
		defer func() { <-ad.running }()
	case <-time.After(checkWithin - admitWithin): // the command must have its full time
		return nil, postpone("too many hosts are waiting for admission")
	}
	source := fmt.Sprint(link.ID, " ", a.host.Address)
	if ad.rejections.add(source, 0, rejectionWindow) >= maxRejections {
		return nil, postpone("too many proofs from this address were rejected")
	}
	out, err := ad.run(ctx, a, link)
	if err == nil {
		err = out.check(ctx, db, a.host.Agent, link)
	}
	if err != nil {
		ad.rejections.add(source, 1, rejectionWindow)
	}
	return out, err
}

// run runs the command. Nothing that it prints is logged, since that may repeat the proof.
func (ad *Admitter) run(ctx context.Context, a *arrival, link *model.Enrollment) (*admission, error) {
	in := admissionRequest{Proof: a.hello.Proof, Name: a.host.Name, Agent: a.host.Agent, Address: a.host.Address}
	in.Link.ID, in.Link.Project, in.Link.Groups, in.Link.Jobs, in.Link.Names = link.ID, link.Project, link.Groups, link.Jobs, link.Names
	text, _ := json.Marshal(in) // texts and numbers
	ctx, cancel := context.WithTimeout(ctx, admitWithin)
	defer cancel()
	printed, status, err := ad.program.Output(ctx, text, maxAdmission)
	out := &admission{}
	switch {
	case err != nil:
	case status == 1:
		return nil, refuse("the proof of this host was not accepted")
	case status != 0:
		err = fmt.Errorf("exit status %d", status)
	case json.Unmarshal(printed, out) != nil:
		err = errors.New("its output is not a JSON object with identity, name and groups")
	case out.Identity == "" || len(out.Identity) > maxIdentity || store.CleanText(out.Identity) != out.Identity:
		err = errors.New("its output has no valid identity")
	case hostName(out.Name) != out.Name:
		err = errors.New("its output has no valid name")
	case checkGroups(out.Groups) != nil:
		err = errors.New("its output has invalid groups, or too many")
	default:
		return out, nil
	}
	ad.log.Error("The admit command failed", "error", err)
	return nil, postpone("the server could not verify the proof of this host; see the server log")
}

// check refuses a proof that another agent has used, and a name that the host cannot have.
func (m *admission) check(ctx context.Context, db store.Reader, agent ed25519.PublicKey, link *model.Enrollment) error {
	if !allows(link, m.Name) || slices.Contains(link.Groups, m.Name) || slices.Contains(m.Groups, m.Name) {
		return refuse("the enrollment link does not allow the name %s", m.Name)
	}
	if taken, err := db.IdentityTaken(ctx, m.Identity, agent); taken || err != nil {
		return cmp.Or(err, refuse("another agent has already enrolled with this identity; a rebuilt host needs a link for its name"))
	}
	if holder, err := db.EnrolledNameLike(ctx, m.Name); holder != "" || err != nil {
		return cmp.Or(err, refuse("another host is enrolled as %s", holder))
	}
	return nil
}

// counter counts events by key. It forgets all of them after each window, which bounds its size.
type counter struct {
	mu     sync.Mutex
	since  time.Time
	counts map[string]int
}

// add counts n events, and returns the count of the key.
func (c *counter) add(key string, n int, window time.Duration) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	if time.Since(c.since) > window {
		c.since, c.counts = time.Now(), map[string]int{}
	}
	c.counts[key] += n
	return c.counts[key]
}
