package worktest

import (
	"encoding/json"
	"fmt"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"volant/controller/report/record"
	"volant/controller/server/storage/osuser"
	"volant/controller/server/work/executor"
	"volant/internal/jobenv"
)

// Listing is a System whose runs never end, and whose listings print the hosts of a playbook.
type Listing struct {
	executor.System
	Hosts map[string]string
	End   <-chan struct{}
}

// Start implements executor.System.
func (l Listing) Start(cmd *exec.Cmd, files *osuser.Files) (func() error, error) {
	cmd.Process = &os.Process{Pid: math.MaxInt32}
	if !slices.Contains(cmd.Args, "--list-hosts") {
		return func() error { <-l.End; return nil }, files.Close()
	}
	for playbook, hosts := range l.Hosts {
		if strings.Contains(strings.Join(cmd.Args, " "), playbook) {
			fmt.Fprintf(cmd.Stdout, "    hosts (%d):\n      %s\n", len(strings.Fields(hosts)), strings.ReplaceAll(hosts, " ", "\n      "))
		}
	}
	return func() error { return nil }, files.Close()
}

// EffectiveListings is a System that answers the listings before a rollback from two files of the
// checkout. The file selected names the hosts that the plays select, and the file address has that
// of web1. Without the first, the inventory is empty.
type EffectiveListings struct{ executor.System }

// Start implements executor.System.
func (s EffectiveListings) Start(cmd *exec.Cmd, files *osuser.Files) (func() error, error) {
	asksForVariables := func(entry string) bool { return strings.HasPrefix(entry, jobenv.ListVariables+"=") }
	if !slices.ContainsFunc(cmd.Env, asksForVariables) {
		return s.System.Start(cmd, files)
	}

	var l record.Listing
	selected, err := os.ReadFile(filepath.Join(cmd.Dir, "selected"))
	if err == nil {
		address, _ := os.ReadFile(filepath.Join(cmd.Dir, "address")) // it may be missing
		l.Hosts = []string{"web1", "web2"}
		l.Values = record.Values{record.ConnectionPrefix + "ansible_host": {string(address): "0"}}
	}
	hosts := strings.Fields(string(selected))
	text, err := json.Marshal(l)
	if err != nil {
		return nil, err
	}
	fmt.Fprintf(cmd.Stdout, "hosts (%d):\n%s\n%s%s\n", len(hosts), strings.Join(hosts, "\n"), jobenv.ListingMark, text)
	cmd.Process = &os.Process{Pid: math.MaxInt32}
	return func() error { return nil }, files.Close()
}
