package agentmain

import (
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"volant/hostagent/home"
	"volant/hostagent/modules/versions"
	"volant/hostagent/undo"
	"volant/internal/agenthome"
)

type dropUndoCmd struct {
	homeFlag
	JSON       bool   `help:"Print JSON."`
	Release    string `hidden:"" help:"Drop nothing, and end the protection of the runs of this rollout."`
	Credential bool   `hidden:"" help:"Read how to become another user from standard input."`
}

// Run implements the command. It fails if a store could not be reached.
func (c *dropUndoCmd) Run() error {
	h, err := c.home()
	if err != nil {
		return err
	}
	var credential agenthome.Credential
	if c.Credential && json.NewDecoder(io.LimitReader(os.Stdin, 1<<16)).Decode(&credential) != nil {
		return errors.New("the become password on standard input cannot be read")
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	stores := inAllStores(ctx, h, undo.Job{Drop: c.Release == "", Release: c.Release}, credential)
	sum := agenthome.SumUndoStores(stores)
	if c.JSON {
		err = json.NewEncoder(os.Stdout).Encode(stores)
	} else {
		_, err = fmt.Println(sum.Summary())
	}
	if sum.Error != "" {
		return errors.New(sum.Error)
	}
	return err
}

// inAllStores does a job in the store of the agent, and in those of the users that it can become. Root reaches all.
func inAllStores(ctx context.Context, h home.Home, job undo.Job, credential agenthome.Credential) []agenthome.UndoStore {
	stores := []agenthome.UndoStore{}
	add := func(reports []undo.Report) {
		for _, r := range reports {
			i := slices.IndexFunc(stores, func(s agenthome.UndoStore) bool { return s.Dir == r.Dir })
			if i < 0 {
				stores = append(stores, r.UndoStore)
			} else { // root has visited it again
				r.Dropped, r.FreedBytes = r.Dropped+stores[i].Dropped, r.FreedBytes+stores[i].FreedBytes
				stores[i] = r.UndoStore
			}
		}
	}
	releaseDownloads(ctx, job)
	add(job.Run(h.Undo()))
	if os.Geteuid() == 0 {
		return stores
	}
	text, _ := json.Marshal(job) // it has only plain fields
	failures, reached := map[string]error{}, map[string]bool{}
	users := h.BecomeUsers().UndoUsers(credential)
	for _, b := range users {
		if reached[b.User] || reached["root"] {
			continue
		}
		var reports []undo.Report
		err := h.BecomeUsers().RunUndoJobWith(ctx, b, &credential, text, &reports)
		failures[b.User], reached[b.User] = err, err == nil
		add(reports)
	}
	for _, b := range users {
		if err := failures[b.User]; err != nil && !reached["root"] {
			stores = append(stores, agenthome.UndoStore{Error: fmt.Sprintf("the undo store of %s was not reached: %s", b.User, err)})
			delete(failures, b.User)
		}
	}
	return stores
}

// runUndoJob is the worker's side of home.BecomeUsers.RunUndoJob.
func runUndoJob(agent home.Home, text string) error {
	var job undo.Job
	if err := json.NewDecoder(hex.NewDecoder(strings.NewReader(text))).Decode(&job); err != nil {
		return fmt.Errorf("parsing the undo job: %w", err)
	}
	releaseDownloads(context.Background(), job)
	return json.NewEncoder(os.Stdout).Encode(job.Run(home.WorkerUndo(agent)))
}

// releaseDownloads removes the packages that were downloaded for the rollout that a job releases.
func releaseDownloads(ctx context.Context, job undo.Job) {
	_ = versions.Release(ctx, job.Release) // otherwise they expire
}

// purgeDownloads removes the downloaded packages, unless another agent may need them. An uninstall
// with keepUndo is caused by a run of another login.
func purgeDownloads(ctx context.Context, keepUndo bool) error {
	if keepUndo || len(home.OtherRootAgents()) > 0 {
		return nil
	}
	if err := versions.Purge(ctx); err != nil {
		return fmt.Errorf("removing the downloaded packages: %w", err)
	}
	return nil
}
