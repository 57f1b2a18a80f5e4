package compare

import (
	"cmp"
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"

	"volant/actions"
	"volant/controller/change/plan"
	"volant/controller/inspect/compare/evidence"
	"volant/controller/project/lang/compile"
	"volant/controller/project/lang/vault"
	"volant/controller/project/plugins"
	"volant/controller/project/union"
	"volant/internal/capped"
	"volant/internal/py/pyjson"
	"volant/internal/py/value"
)

// Ansible describes a run of ansible-playbook.
type Ansible struct {
	Core      *union.Core
	Dir       string
	Arguments []string // the command line, with the name of the program
	Playbooks int      // how many it names
	// Volant is the finished run of Volant.
	Volant *Run
	// OmittedHosts are left out of every play.
	OmittedHosts []string
	// Callbacks are the files of the callbacks that may run.
	Callbacks                []string
	Vault                    []vault.Secret
	Password, BecomePassword string
	// RunReadOnly lets the commands run that are known to only read.
	RunReadOnly bool
}

const (
	// maxRecord limits the size of one task's record.
	maxRecord = 512 << 20
	// maxOutput limits what is kept of the output of ansible-playbook, for the message of an error.
	maxOutput = 4 << 10
)

// Run runs ansible-playbook under the guard of plugins/capture, and adds its records to into.
// Secrets and extra variables reach it through a private socket, and are in no argument or file.
func (a *Ansible) Run(ctx context.Context, into *Run) error {
	dir, err := os.MkdirTemp("/tmp", "volant-compare-") // TMPDIR may be too long for a socket
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir) //nolint:errcheck // it holds only sockets
	address := filepath.Join(dir, "socket")
	listener, err := new(net.ListenConfig).Listen(ctx, "unix", address)
	if err != nil {
		return err
	}
	defer listener.Close() //nolint:errcheck // serve has ended
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	served := make(chan error, 1)
	go func() { // ends with an empty message or an error
		err := a.serve(listener, into)
		_ = listener.Close()
		served <- err
		cancel()
	}()
	output := capped.Tail{Max: maxOutput}
	code, err := plugins.Capture(ctx, a.Core, a.Dir, address, &output)
	for range 2 { // the first connection may still wait for the request
		if end, err := new(net.Dialer).DialContext(context.WithoutCancel(ctx), "unix", address); err == nil {
			_ = end.Close()
		}
	}
	if err := <-served; err != nil {
		return err
	}
	hostsFailed := code == 2 && into.finished > 0 // so ansible-playbook has left out later playbooks
	if into.finished < a.Playbooks && !hostsFailed {
		return fmt.Errorf("ansible-playbook did not finish: %s", cmp.Or(strings.TrimSpace(output.String()), fmt.Sprint(err)))
	}
	return nil
}

// serve sends the request, and then takes one message from each connection. A host's next task
// starts only after the message of its previous one, so this keeps their order.
func (a *Ansible) serve(listener net.Listener, into *Run) error {
	c, err := listener.Accept()
	if err != nil {
		return err
	}
	_ = json.NewEncoder(c).Encode(a.request()) // without it, the run does not finish
	_ = c.Close()
	for {
		c, err := listener.Accept()
		if err != nil {
			return err
		}
		more, err := a.receive(c, into)
		_ = c.Close()
		if !more {
			return err
		}
	}
}

// receive takes a record, or answers the question whether a command or module may run. more is
// false after an error or an empty message.
func (a *Ansible) receive(c net.Conn, into *Run) (more bool, err error) {
	message, err := io.ReadAll(io.LimitReader(c, maxRecord+1))
	switch {
	case err != nil || len(message) == 0:
		return false, err
	case len(message) > maxRecord:
		return false, fmt.Errorf("a result of ansible-playbook is larger than %d MiB", maxRecord>>20)
	}
	decoded, err := pyjson.Decode(message)
	d, ok := decoded.(*value.Dict)
	switch {
	case err != nil || !ok:
		return false, errors.New("ansible-playbook sent an invalid result")
	case d.Has("module"):
		module, args := text(d, "module"), dict(d.Lookup("arguments"))
		answer := string(evidence.RestraintOf(module, args)) + "\n" + evidence.RequiredFile(module, args)
		_, _ = io.WriteString(c, answer) // without the answer, the module does not run
	case !d.Has("command"):
		into.add(d, message, into.Sources)
	case a.RunReadOnly && mayRun(d):
		_, _ = io.WriteString(c, "run") // without the answer, the command does not run
	}
	return true, nil
}

// mayRun decides about a command of ansible-playbook as task/compare_guard.go does for Volant.
func mayRun(question *value.Dict) bool {
	keywords := dict(question.Lookup("keywords"))
	action, args := actions.Short(text(question, "command")), dict(question.Lookup("arguments"))
	onlyReads := plan.KnownReader(action, args, dict(keywords.Lookup("environment")), question.Bool("registers"))
	return onlyReads && plan.Silences(list(question, "changed_when")) && !value.Truth(keywords.Lookup("async"))
}

func (a *Ansible) request() map[string]any {
	secrets := []map[string]string{}
	for _, s := range a.Vault {
		secrets = append(secrets, map[string]string{"id": s.ID, "key": hex.EncodeToString(s.Key)})
	}
	return map[string]any{
		"arguments": a.Arguments, "omitted_hosts": append([]string{}, a.OmittedHosts...), "callbacks": append([]string{}, a.Callbacks...),
		"vault": secrets, "passwords": []string{a.Password, a.BecomePassword}, "readers": compile.Readers(), "skip_reason": compile.NotEvaluatedReason,
		"mounts": a.Volant.mounts, "run_read_only": a.RunReadOnly, "keywords": comparedKeywords, "connection_variables": evidence.ConnectionVariables,
		"writers": evidence.Writers(),
	}
}
